/** Tests which recipe commands dsh-make runs locally, and which it submits to the agent. */
import { execFileSync, spawn } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmSync, copyFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { applyLocalRules } from '../../../../src/core/locality/local-rules.ts';
import { type ClientResult, waitForExit, prepareClient } from '../client.ts';
import { startFakeAgent, type FakeAgent } from '../fake-agent.ts';

const dsh = await prepareClient();
const dshMake = join(dirname(dsh.path), 'dsh-make');
writeFileSync(`${dsh.directory}/Makefile`, '$(eval $(HEADER))\nhalf: ; @$(value RECIPE)');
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
  const env = { ...dsh.environment, ...environment, RECIPE: command };
  return spawn(dshMake, ['-s'], { cwd: dsh.directory, env });
}

/** A command that uses 50 ms of CPU time on any machine: five ticks in fields 14 and 15 of proc(5). */
const work = `until read -r ${'_ '.repeat(13)}u s _ </proc/self/stat; [ $((u+s)) -ge 5 ]; do :; done`;
const busy = (name: string): string => `${work}; cat ${name}.c`;

describe('a recipe command', () => {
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
    client.send({ type: 'usage', cpuMs: 1, peakMemoryBytes: 0 });
    client.send({ type: 'exited', status: 0 });
    expect(await waitForExit(other)).toMatchObject({ status: 0 });
  });

  test('is a straggler if its last successful run took far longer than similar ones', async () => {
    await run(`${busy('first')}; true`);
    for (const [name, stragglerMs, cpuMs, status] of [
      ['large', 0, 90_000, 0],
      ['small', 0, 50, 0],
      ['small', 0, 50, 0],
      ['large', 90_000, 50, 1],
      ['large', 90_000, 50, 0],
      ['large', 0, 50, 0],
    ] as const) {
      const recipe = startCommand(`${busy(name)}; true`);
      const client = await agent.accept();
      expect(client.request.stragglerMs).toBe(stragglerMs);
      client.send({ type: 'started', pid: 7 });
      client.send({ type: 'usage', cpuMs, peakMemoryBytes: 0 });
      client.send({ type: 'exited', status });
      await waitForExit(recipe);
    }
  });

  test('is presumed to be a straggler if its source file is large', async () => {
    await run(`${busy('first')}; true`);
    for (const [kibibytes, stragglerMs] of [
      [31, 0],
      [80, 80],
    ] as const) {
      writeFileSync(`${dsh.directory}/sized.c`, Buffer.alloc(kibibytes * 1024));
      const recipe = startCommand(`${busy('sized')}; true`);
      const client = await agent.accept();
      expect(client.request.stragglerMs).toBe(stragglerMs);
      client.send({ type: 'started', pid: 7 });
      client.send({ type: 'usage', cpuMs: 50, peakMemoryBytes: 0 });
      client.send({ type: 'exited', status: 0 });
      await waitForExit(recipe);
    }
  });

  test('gets its lease from DSH_LEASE', async () => {
    await run(`${busy('first')}; true`);
    for (const [environment, leaseMs] of [
      [{ DSH_LEASE: '3' }, 3000],
      [{}, undefined],
      [{ DSH_LEASE: '1h' }, 3_600_000],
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
    const make = startCommand(command);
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

  test('is submitted to the agent if its input is a regular file, whose offset it moves', async () => {
    const RECIPE = `${busy('first')}; true; true`;
    await run(RECIPE);
    const result = waitForExit(
      dsh.shell(`seq 2 >list; { ${dshMake}; cat; } <list`, { env: { RECIPE } }),
    );
    const client = await agent.accept();
    client.send({ type: 'started', pid: 7 });
    client.send({ type: 'input-offset', method: 1, offset: 2 });
    client.send({ type: 'exited', status: 0 });
    expect(await result).toMatchObject({ stdout: '2\n' });
  });

  test('that fails remotely names its node', async () => {
    await run(work);
    const result = run(work);
    const client = await agent.accept();
    client.send({ type: 'placed', node: 'kepler' });
    client.send({ type: 'started', pid: 7 });
    client.send({ type: 'exited', status: 3 });
    expect((await result).stderr).toMatch(
      /^dsh: recipe failed on kepler with status 3\nmake: .* Error 3\n$/,
    );
  });
});

/** Runs a script that calls dsh-make once, and returns where the agent may run the first command that reaches it. */
async function place(RECIPE: string, environment = {}, script = '$M'): Promise<string> {
  const result = waitForExit(dsh.shell(script, { env: { RECIPE, M: dshMake, ...environment } }));
  const client = await Promise.race([agent.accept(), result.then(() => undefined)]);
  client?.send({ type: 'run-local', node: 'h1' });
  expect(await result).toMatchObject({ status: 0 });
  await agent.close();
  agent = await startFakeAgent(dsh.agentPath);
  if (!client) return 'not submitted';
  return applyLocalRules(client.request).recipeReason ? 'local' : 'anywhere';
}

/** Like `place`, for the second run. */
async function placeKnown(...args: Parameters<typeof place>): Promise<string> {
  expect(await place(...args)).toBe('not submitted');
  return place(...args);
}

describe('a long recipe command', () => {
  for (const [name, text] of Object.entries({
    snakemake: work,
    'tuned-cc': `${work}; : -march=native`,
    recurse: `${work}; make -v`,
    wrapper: `${work}; ${dsh.path} --version`,
    sccache: work,
    serve: '[ -z "$SERVES" ] || { sleep 2 >/dev/null 2>&1 & }',
    'custom-shell': 'exec sh "$@"',
  })) {
    writeFileSync(`${dsh.directory}/${name}`, `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  }
  copyFileSync(
    execFileSync('sh', ['-c', 'command -v make']).toString().trim(),
    `${dsh.directory}/mk`,
  );

  test.each([
    'export DSH_LOCAL = 0 # a comment',
    'SHELL := bash',
    'SHELL := /usr/bin/env bash',
    'SHELL := /bin/bash\n.SHELLFLAGS := -eu -o pipefail -c',
    'half: override SHELL = ./custom-shell',
    '.ONESHELL:\n.POSIX:',
  ])('is distributed with %j', async (HEADER) => {
    expect(await placeKnown(work, { HEADER })).toBe('anywhere');
  });

  test.each([
    ['anywhere', './snakemake -o make x.cmake'],
    [
      'anywhere',
      String.raw`: -I/opt/include /usr/lib/x.a -DRUN=\"/run/x\" -DHOST=localhost >/dev/null`,
    ],
    ['local', ': -march=native'],
    ['local', ': -C target-cpu=native'],
    ['local', './tuned-cc'],
    ['local', 'mkdir -p sub; cd sub && nice sh ../tuned-cc'],
    ['local', 'DSH_LOCAL="yes" true'],
    ['local', 'DSH_LOCAL=$HOME true'],
    ['anywhere', 'DSH_LOCAL=0 true; DSH_LOCAL="no" true'],
    ['local', '[ -d . ] || { true & }'],
    ['anywhere', 'true & wait'],
    ['local', ': -flto=jobserver'],
    ['anywhere', ': localhost.c'],
    ['local', ': @tuned-cc'],
    ['local', 'DSH_LOCAL=1 ./snakemake'],
    ['local', 'true || true >/opt/x'],
    ['local', 'true || /usr/bin/install x /usr/local/bin'],
    ['local', ': --output=/dev/shm/x'],
    ['local', ': http://localhost:80'],
    ['local', 'true || sudo true'],
    ['local', 'SERVES=1 ./serve'],
    ['not submitted', 'true || if true; then A="b c" nice gmake; fi'],
    ['not submitted', './mk -v'],
    ['not submitted', './recurse'],
    ['not submitted', './wrapper'],
    ['not submitted', './sccache'],
  ])('is placed "%s" with: %s', async (expected, command) => {
    expect(await placeKnown(`${work}; ${command}`)).toBe(expected);
  });

  test.each([
    'HEADER="half: export DSH_LOCAL = 1" $M',
    'CFLAGS=-mtune=native $M',
    'FAKEROOTKEY=1 $M',
    'mkfifo fifo$$; RECIPE="$RECIPE; : fifo$$" $M',
    'seq 2 | { read -r first; $M; }',
  ])('stays local in: %s', async (script) => {
    expect(await placeKnown(work, {}, script)).toBe('local');
  });

  test.each([
    '$(MAKE) half',
    'cd . && env -u MAKEFLAGS $(MAKE) half',
    './mk half',
    './custom-shell -c "ma""ke half"',
    '$$M half',
    '$$DSH --dsh-name=dsh-make half',
  ])('is distributed below: %s', async (command) => {
    writeFileSync(`${dsh.directory}/outer.mk`, `all: ; ${command}`);
    expect(await placeKnown(work, {}, '$M -f outer.mk')).toBe('anywhere');
  });

  test('is distributed below system(3)', { tags: ['python3'] }, async () => {
    writeFileSync(`${dsh.directory}/setup.py`, `import os; exit(os.system("'make' half") != 0)`);
    expect(await placeKnown(work, {}, '${M%make}build python3 setup.py')).toBe('anywhere');
  });

  test('is never submitted if it inherits the jobserver', async () => {
    const script = '$M -j2 $(make -h | grep -o -- --jobserver-style= | sed s/$/pipe/)';
    expect(await placeKnown(`+${work}`, {}, script)).toBe('not submitted');
  });

  test('leaves no partial output under ninja if it is lost', {
    tags: ['ninja-build'],
  }, async () => {
    writeFileSync(`${dsh.directory}/build.ninja`, 'rule r\n command = ./snakemake\nbuild out: r\n');
    const build = () => waitForExit(dsh.shell('$DSH-build ninja'));
    await build();
    const result = build();
    const client = await agent.accept();
    writeFileSync(`${dsh.directory}/out`, '');
    client.send({ type: 'lost', pid: 7, message: 'h2: connection lost' });
    expect((await result).stderr).toBe('dsh: h2: connection lost\n');
    expect(existsSync(`${dsh.directory}/out`)).toBe(false);
  });

  test('is never submitted from $(shell)', async () => {
    expect(await placeKnown(':', { HEADER: 'X := $(shell ./snakemake)' })).toBe('not submitted');
  });

  test('is learned per project, and forgotten', async () => {
    const command = `${work}; ${dsh.directory}/serve`;
    mkdirSync(`${dsh.directory}/other`);
    await place(command, { SERVES: '1' });
    const placeInOther = () => place(command, {}, '$M -C other -f ../Makefile');
    expect([await placeInOther(), await placeInOther(), await place(command)]).toEqual([
      'not submitted',
      'anywhere',
      'local',
    ]);
    ageHistory(2);
    expect([await placeInOther(), await placeKnown(command)]).toEqual(['anywhere', 'anywhere']);
    ageHistory(31);
    expect(await placeInOther()).toBe('not submitted');
  });
});

/** Makes all entries older. They follow a header of 128 numbers, and their third number is a time in units of 4 ms. */
function ageHistory(days: number): void {
  const path = `${dsh.agentPath}.history`;
  const numbers = new Uint32Array(readFileSync(path).buffer);
  writeFileSync(
    path,
    numbers.map((each, index) => ((index - 128) % 5 === 2 ? each - (days * 86_400_000) / 4 : each)),
  );
}
