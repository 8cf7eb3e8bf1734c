/** The recipe shell: which lines run here, and which ones dsh sends. */
import { spawn } from 'node:child_process';
import { existsSync, linkSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { type ClientEnd, ending, prepareClient } from '../client.ts';
import { startTestAgent, type TestAgent } from '../fake-agent.ts';

const dsh = await prepareClient();
const shell = join(dirname(dsh.path), 'sh');
linkSync(dsh.path, shell);
let agent: TestAgent;

beforeEach(async () => {
  agent = await startTestAgent(dsh.agentPath);
});
afterEach(async () => {
  await agent.close();
  rmSync(`${dsh.agentPath}.lines`, { force: true });
});

function run(line: string, environment: NodeJS.ProcessEnv = {}): Promise<ClientEnd> {
  return ending(startLine(line, environment));
}

function startLine(line: string, environment: NodeJS.ProcessEnv = {}) {
  const env = { ...dsh.environment, ...environment };
  return spawn(shell, ['-c', line], { cwd: dsh.directory, env });
}

/** Computes for some 50 ms. */
const busy = (name: string): string =>
  `i=0; while [ $i -lt 100000 ]; do i=$((i+1)); done; cat ${name}.c`;

describe('a line of a recipe', () => {
  test('of a new kind runs here, like that of any shell', async () => {
    const end = await run('echo out; echo err >&2; exit 3');
    expect(end).toEqual({ status: 3, signal: null, stdout: 'out\n', stderr: 'err\n' });
    expect(await run('kill -TERM $$')).toMatchObject({ signal: 'SIGTERM' });
    expect(await run('no-such-program')).toMatchObject({
      status: 127,
      stderr: expect.stringContaining('no-such-program: not found'),
    });
  });

  test('goes where a CPU is free if one like it took long', async () => {
    await run(`${busy('first')}; true`);
    const other = startLine(`${busy('second')}; true`);
    const client = await agent.accept();
    expect(client.request).toMatchObject({ isLine: true });
    expect(client.command.arguments.map(String)).toEqual([
      '/bin/sh',
      '-c',
      `${busy('second')}; true`,
    ]);
    client.send({ type: 'started', pid: 7 });
    client.send({ type: 'usage', cpuMs: 1 });
    client.send({ type: 'exited', status: 0 });
    expect(await ending(other)).toMatchObject({ status: 0 });
  });

  test('that is lost leaves no half of its target for the next make', async () => {
    const line = `${busy('first')}; true`;
    await run(line);
    writeFileSync(`${dsh.directory}/Makefile`, `half: ; ${line.replaceAll('$', '$$$$')}`);
    const make = dsh.shell(`make SHELL=${shell}`);
    const client = await agent.accept();
    writeFileSync(`${dsh.directory}/half`, '');
    client.send({ type: 'lost', pid: 7, message: 'h2: contact was lost' });
    expect((await ending(make)).stderr).toContain('dsh: h2: contact was lost');
    expect(existsSync(`${dsh.directory}/half`)).toBe(false);
  });

  test('gives its place back when it ends, whatever it leaves running', async () => {
    const line = `${busy('first')}; [ -z "$SERVES" ] || { sleep 20 >/dev/null 2>&1 & echo $!; }; true`;
    await run(line);
    const other = startLine(line, { SERVES: '1' });
    const client = await agent.accept();
    client.send({ type: 'run-here', node: 'h1' });
    const { stdout } = await ending(other);
    await client.closed;
    process.kill(Number(stdout));
  });

  test('stays here if it may read what is for the next one', async () => {
    const line = `${busy('first')}; read word; echo $word`;
    const first = startLine(line);
    first.stdin.end();
    await ending(first);
    // Unlike a pipe from printf, a here-document is complete before its reader starts.
    const lines = `{ "$0" -c "$1"; "$0" -c "$1"; } <<END\n1\n2\nEND`;
    const child = spawn('sh', ['-c', lines, shell, line], { env: dsh.environment });
    expect(await ending(child)).toMatchObject({ stdout: '1\n2\n' });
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
  ])('does the same as in sh: %s', async (line) => {
    const options = { cwd: dsh.directory, env: dsh.environment };
    const usual = await ending(spawn('/bin/sh', ['-c', line], options));
    expect(await run(line)).toEqual(usual);
  });

  test('stays here if one like it has left something running', async () => {
    const server = (name: string) => `${busy(name)}; sleep 5 >/dev/null 2>&1 & echo ${name}`;
    await run(`${busy('first')}; ${server('first')}`);
    const end = await run(`${busy('second')}; ${server('second')}`);
    expect(end).toMatchObject({ status: 0, stdout: 'second\n' });
  });

  test('stays here if it calls make, or starts a program that does', async () => {
    const inner = `"$SHELL" -c ': inner'`;
    const SHELL = shell;
    await run(`${busy('first')}; ${inner}`, { SHELL });
    expect(await run(`${busy('second')}; ${inner}`, { SHELL })).toMatchObject({ stdout: '' });
    await run(`${busy('first')}; make --version`);
    const end = await run(`${busy('second')}; make --version`);
    expect(end.stdout).toContain('GNU Make');
  });
});

test('random lines print the same as when make starts them itself', async () => {
  writeFileSync(`${dsh.directory}/bare`, 'printf "<%s>" "$@"; echo\n', { mode: 0o755 });
  const program = fc.constantFrom('echo', 'echo -e', './bare', 'a=b echo', "'echo'");
  const plain = [' ', ' ', '\t', 'a', '=', "'' ", "'b\\t; c'", '\\\\t', '\\ ', '\\;', '\\\n\t'];
  const rest = fc.array(fc.constantFrom(...plain, '"d\\te"', '~', '!', '#'), { maxLength: 6 });
  const lines = fc.sample(fc.tuple(program, rest), 300);
  const recipe = lines.map(([name, pieces]) => `\t-${name} ${pieces.join('')}z\n`).join('');
  writeFileSync(`${dsh.directory}/Makefile`, `all:\n${recipe}`);
  // Each line has input, so none leaves this machine.
  const make = (words: string) => ending(dsh.shell(`make ${words} <Makefile`));
  expect(await make(`SHELL=${shell}`)).toEqual(await make(''));
});

test('messages of many lines do not mix', async () => {
  const script = `for i in $(seq 200); do ${shell} --as=no-shell & done 2>&1 | sort -u`;
  expect((await ending(dsh.shell(script))).stdout).toBe('dsh: no-shell: command not found\n');
});

test('another shell gets its lines back', async () => {
  const words = ['--as=/bin/bash', '-c', 'echo $0 ${BASH_VERSION:+bash}'];
  const child = spawn(shell, words, { env: dsh.environment });
  expect(await ending(child)).toMatchObject({ status: 0, stdout: '/bin/bash bash\n' });
});

test('anything else is for the real shell', async () => {
  const words = ['-c', 'echo $0 $1', 'name', 'word'];
  const child = spawn(shell, words, { env: dsh.environment });
  expect(await ending(child)).toMatchObject({ status: 0, stdout: 'name word\n' });
});
