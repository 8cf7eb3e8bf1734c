/** Tests which recipe commands the recipe shell runs locally, and which it submits to the agent. */
import { spawn } from 'node:child_process';
import { existsSync, linkSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { type ClientResult, waitForExit, prepareClient } from '../client.ts';
import { startFakeAgent, type FakeAgent } from '../fake-agent.ts';

const dsh = await prepareClient();
const shell = join(dirname(dsh.path), 'sh');
linkSync(dsh.path, shell);
let agent: FakeAgent;

beforeEach(async () => {
  agent = await startFakeAgent(dsh.agentPath);
});
afterEach(async () => {
  await agent.close();
  rmSync(`${dsh.agentPath}.history`, { force: true });
});

function run(command: string, environment: NodeJS.ProcessEnv = {}): Promise<ClientResult> {
  return waitForExit(startCommand(command, environment));
}

function startCommand(command: string, environment: NodeJS.ProcessEnv = {}) {
  const env = { ...dsh.environment, ...environment };
  return spawn(shell, ['-c', command], { cwd: dsh.directory, env });
}

/** Returns a command that uses about 50 ms of CPU time. */
const busy = (name: string): string =>
  `i=0; while [ $i -lt 100000 ]; do i=$((i+1)); done; cat ${name}.c`;

describe('a recipe command', () => {
  test('that is unlike any earlier one runs locally, as in any shell', async () => {
    const result = await run('echo out; echo err >&2; exit 3');
    expect(result).toEqual({ status: 3, signal: null, stdout: 'out\n', stderr: 'err\n' });
    expect(await run('kill -TERM $$')).toMatchObject({ signal: 'SIGTERM' });
    expect(await run('no-such-program')).toMatchObject({
      status: 127,
      stderr: expect.stringContaining('no-such-program: not found'),
    });
  });

  test('is submitted to the agent if a similar command took a long time', async () => {
    await run(`${busy('first')}; true`);
    const other = startCommand(`${busy('second')}; true`);
    const client = await agent.accept();
    expect(client.request).toMatchObject({ isRecipe: true });
    expect(client.command.arguments.map(String)).toEqual([
      '/bin/sh',
      '-c',
      `${busy('second')}; true`,
    ]);
    client.send({ type: 'started', pid: 7 });
    client.send({ type: 'usage', cpuMs: 1 });
    client.send({ type: 'exited', status: 0 });
    expect(await waitForExit(other)).toMatchObject({ status: 0 });
  });

  test('is a straggler if its last successful run took far longer than similar ones', async () => {
    await run(`${busy('first')}; true`);
    for (const [name, stragglerMs, cpuMs, status] of [
      ['large', undefined, 90_000, 0],
      ['small', undefined, 50, 0],
      ['small', undefined, 50, 0],
      ['large', 90_000, 50, 1],
      ['large', 90_000, 50, 0],
      ['large', undefined, 50, 0],
    ] as const) {
      const recipe = startCommand(`${busy(name)}; true`);
      const client = await agent.accept();
      expect(client.request.stragglerMs).toBe(stragglerMs);
      client.send({ type: 'started', pid: 7 });
      client.send({ type: 'usage', cpuMs });
      client.send({ type: 'exited', status });
      await waitForExit(recipe);
    }
  });

  test('gets a longer lease only from DSH_RECIPE_LEASE', async () => {
    await run(`${busy('first')}; true`);
    for (const [environment, leaseMs] of [
      [{ DSH_LEASE: '3' }, 3000],
      [{ DSH_LEASE: '7d' }, undefined],
      [{ DSH_LEASE: '3', DSH_RECIPE_LEASE: '1h' }, 3_600_000],
    ] as const) {
      const recipe = startCommand(`${busy('first')}; true`, environment);
      const client = await agent.accept();
      expect(client.request.leaseMs).toBe(leaseMs);
      client.send({ type: 'exited', status: 1 });
      await waitForExit(recipe);
    }
  });

  test('whose connection is lost leaves no partial target for the next run of make', async () => {
    const command = `${busy('first')}; true`;
    await run(command);
    writeFileSync(`${dsh.directory}/Makefile`, `half: ; ${command.replaceAll('$', '$$$$')}`);
    const make = dsh.shell(`make SHELL=${shell}`);
    const client = await agent.accept();
    writeFileSync(`${dsh.directory}/half`, '');
    client.send({ type: 'lost', pid: 7, message: 'h2: connection lost' });
    expect((await waitForExit(make)).stderr).toContain('dsh: h2: connection lost');
    expect(existsSync(`${dsh.directory}/half`)).toBe(false);
  });

  test('releases its slot when it exits, even if it leaves a process running', async () => {
    const command = `${busy('first')}; [ -z "$SERVES" ] || { sleep 20 >/dev/null 2>&1 & echo $!; }; true`;
    await run(command);
    const other = startCommand(command, { SERVES: '1' });
    const client = await agent.accept();
    client.send({ type: 'run-local', node: 'h1' });
    const { stdout } = await waitForExit(other);
    await client.closed;
    process.kill(Number(stdout));
  });

  test('runs locally if it might read input that is meant for the next command', async () => {
    const command = `${busy('first')}; read word; echo $word`;
    const first = startCommand(command);
    first.stdin.end();
    await waitForExit(first);
    // Unlike a pipe from printf, a here-document is complete before its reader starts.
    const commands = `{ "$0" -c "$1"; "$0" -c "$1"; } <<END\n1\n2\nEND`;
    const child = spawn('sh', ['-c', commands, shell, command], { env: dsh.environment });
    expect(await waitForExit(child)).toMatchObject({ stdout: '1\n2\n' });
  });

  test('is submitted to the agent if its input is a regular file, whose offset it moves', async () => {
    const command = `${busy('first')}; true; true`;
    await run(command);
    writeFileSync(`${dsh.directory}/list`, '1\n2\n');
    const args = ['-c', `{ "$0" -c "$1"; cat; } <${dsh.directory}/list`, shell, command];
    const result = waitForExit(spawn('sh', args, { env: dsh.environment }));
    const client = await agent.accept();
    client.send({ type: 'started', pid: 7 });
    client.send({ type: 'input-offset', method: 1, offset: 2 });
    client.send({ type: 'exited', status: 0 });
    expect(await result).toMatchObject({ stdout: '2\n' });
  });

  test.each([
    'echo a  b',
    '. ./set && echo $x',
    '. ./set',
    'cd sub',
    'x=1',
    'echo "a\tb"',
    ' ',
    'exit 3',
  ])('behaves as in sh: %s', async (command) => {
    const options = { cwd: dsh.directory, env: dsh.environment };
    const expected = await waitForExit(spawn('/bin/sh', ['-c', command], options));
    expect(await run(command)).toEqual(expected);
  });

  test('runs locally if a similar one left a process running', async () => {
    const server = (name: string) => `${busy(name)}; sleep 5 >/dev/null 2>&1 & echo ${name}`;
    await run(`${busy('first')}; ${server('first')}`);
    const result = await run(`${busy('second')}; ${server('second')}`);
    expect(result).toMatchObject({ status: 0, stdout: 'second\n' });
  });

  test('runs locally if it calls make, directly or indirectly', async () => {
    const inner = `"$SHELL" -c ': inner'`;
    const SHELL = shell;
    await run(`${busy('first')}; ${inner}`, { SHELL });
    expect(await run(`${busy('second')}; ${inner}`, { SHELL })).toMatchObject({ stdout: '' });
    await run(`${busy('first')}; make --version`);
    const result = await run(`${busy('second')}; make --version`);
    expect(result.stdout).toContain('GNU Make');
  });
});

test('random commands print the same output through the recipe shell as when make runs them directly', async () => {
  writeFileSync(`${dsh.directory}/bare`, 'printf "<%s>" "$@"; echo\n', { mode: 0o755 });
  const program = fc.constantFrom('echo', 'echo -e', './bare', 'a=b echo', "'echo'");
  const plain = [' ', ' ', '\t', 'a', '=', "'' ", "'b\\t; c'", '\\\\t', '\\ ', '\\;', '\\\n\t'];
  const rest = fc.array(fc.constantFrom(...plain, '"d\\te"', '~', '!', '#'), { maxLength: 6 });
  const commands = fc.sample(fc.tuple(program, rest), 300);
  const recipe = commands.map(([name, pieces]) => `\t-${name} ${pieces.join('')}z\n`).join('');
  writeFileSync(`${dsh.directory}/Makefile`, `all:\n${recipe}`);
  // Every command has unread input, so all of them run locally.
  const make = (args: string) =>
    waitForExit(dsh.shell(`cat Makefile | { read -r line; make ${args}; }`));
  expect(await make(`SHELL=${shell}`)).toEqual(await make(''));
});

test('error messages of concurrent commands do not interleave', async () => {
  const script = `for i in $(seq 200); do ${shell} --as=no-shell & done 2>&1 | sort -u`;
  expect((await waitForExit(dsh.shell(script))).stdout).toBe('dsh: no-shell: command not found\n');
});

test('runs commands in the shell that --as names', async () => {
  const args = ['--as=/bin/bash', '-c', 'echo $0 ${BASH_VERSION:+bash}'];
  const child = spawn(shell, args, { env: dsh.environment });
  expect(await waitForExit(child)).toMatchObject({ status: 0, stdout: '/bin/bash bash\n' });
});

test('passes an invocation that is not a recipe command to the real shell', async () => {
  const args = ['-c', 'echo $0 $1', 'name', 'word'];
  const child = spawn(shell, args, { env: dsh.environment });
  expect(await waitForExit(child)).toMatchObject({ status: 0, stdout: 'name word\n' });
});
