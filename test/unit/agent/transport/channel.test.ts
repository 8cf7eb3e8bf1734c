/** Tests how channels are opened, shared, reused and replaced. */
import { readFileSync, rmSync } from 'node:fs';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test, vi } from 'vitest';
import { createPrograms, type Programs, type Harness, startHarness } from '../fixtures/harness.ts';
import { eventually } from '../../../fixtures/eventually.ts';

let programs: Programs;
let harness: Harness;
beforeAll(async () => {
  programs = await createPrograms();
});
beforeEach(() => rmSync(programs.callsFile, { force: true }));
afterEach(async () => {
  vi.useRealTimers();
  vi.unstubAllEnvs();
  await harness.close();
});
afterAll(() => programs.remove());

/**
 * Returns one line per invocation of the remote shell: the node, and SSH_AUTH_SOCK if it was set.
 */
function readCalls(): string[] {
  return readFileSync(programs.callsFile, 'utf8').trimEnd().split('\n');
}

test('concurrent commands for the same node share one connection', async () => {
  harness = await startHarness(programs, ['h2']);
  const clients = Array.from({ length: 20 }, () => harness.run('true'));
  await Promise.all(clients.map((client) => client.takeFinalFrame()));
  expect(readCalls()).toHaveLength(1);
});

test('a connection is not shared with commands that use a different dshexec', async () => {
  harness = await startHarness(programs, ['h2']);
  const remoteShellEnvironment = [`DSH_EXEC=exec ${programs.runner}`];
  for (const overrides of [{}, { remoteShellEnvironment }, {}]) {
    await harness.run('true', overrides).takeFinalFrame();
  }
  expect(readCalls()).toHaveLength(2);
});

test('a failed connection attempt fails all commands that wait for it, and is retried later', async () => {
  harness = await startHarness(programs, ['refusing']);
  const clients = Array.from({ length: 20 }, () => harness.run('true'));
  for (const client of clients) {
    expect(await client.takeFinalFrame()).toMatchObject({ type: 'failed' });
  }
  const calls = readCalls().length;
  await harness.run('true').takeFinalFrame();
  expect(readCalls()).toHaveLength(calls + 1);
  expect(harness.agent.counts().channels).toBe(0);
});

test('a channel is reused by later commands', async () => {
  harness = await startHarness(programs, ['h2']);
  for (const status of [1, 2, 3]) {
    expect(await harness.run(`exit ${status}`).takeFinalFrame()).toMatchObject({ status });
  }
  expect(readCalls()).toHaveLength(1);
});

test('noise before the preamble is skipped', async () => {
  harness = await startHarness(programs, ['noisy']);
  expect(await harness.run('exit 3').takeFinalFrame()).toMatchObject({ status: 3 });
});

test('a channel that died while it was idle is replaced', async () => {
  harness = await startHarness(programs, ['h2']);
  // The command's parent is its supervisor, whose parent is the runner.
  const client = harness.run(`echo "runner $(cut -d' ' -f4 /proc/$PPID/stat)."`);
  const runner = Number(/runner +(\d+)/.exec(await client.takeOutput('.\n'))![1]);
  await client.takeFinalFrame();
  process.kill(runner, 'SIGKILL');
  await eventually(() => expect(harness.agent.counts().channels).toBe(0));
  expect(await harness.run('exit 3').takeFinalFrame()).toMatchObject({ status: 3 });
});

test('an unresponsive idle channel is replaced before a command is sent', async () => {
  harness = await startHarness(programs, ['ignores-ping']);
  const first = await runOnce();
  // A suspended computer has only its wall clock to tell.
  vi.setSystemTime(Date.now() + 60_000);
  const second = await runOnce();
  expect(second).not.toBe(first);
  expect(readCalls(), 'start, resume and start').toHaveLength(3);
});

test('a new remote shell gets the environment of the caller', async () => {
  harness = await startHarness(programs, ['h2']);
  await harness
    .run('true', { remoteShellEnvironment: ['SSH_AUTH_SOCK=/callers/own'] })
    .takeFinalFrame();
  expect(readCalls()).toEqual(['h2 /callers/own']);
});

test('the environment of the caller that started the agent does not leak into a later remote shell', async () => {
  vi.stubEnv('SSH_AUTH_SOCK', '/first/callers');
  harness = await startHarness(programs, ['h2']);
  await harness.run('true').takeFinalFrame();
  expect(readCalls()).toEqual(['h2']);
});

async function runOnce(): Promise<number> {
  const client = harness.run('true');
  const { pid } = await client.take('started');
  expect(await client.takeFinalFrame()).toMatchObject({ type: 'exited', status: 0 });
  return pid;
}
