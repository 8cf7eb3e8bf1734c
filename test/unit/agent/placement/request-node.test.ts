/** Tests how the agent requests nodes from the daemon, and what it does without one. */
import { statSync } from 'node:fs';
import { spawnSync } from 'node:child_process';
import { hostname } from 'node:os';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { startFakeDaemon } from '../fixtures/fake-daemon.ts';
import { createPrograms, type Programs, type Harness, startHarness } from '../fixtures/harness.ts';

let programs: Programs;
let harness: Harness;
beforeAll(async () => {
  programs = await createPrograms();
});
afterEach(() => harness.close());
afterAll(() => programs.remove());

test('the constraints of a request reach the daemon', async () => {
  harness = await startHarness(programs, ['h2', 'h3', 'h4']);
  const constraints = { only: ['h3', 'h4'], exclude: ['h2'], cpus: 2, memoryBytes: 4096 };
  expect(await harness.run('true', constraints).take('placed')).toMatchObject({ node: 'h3' });
  const request = await harness.daemon.placementRequests.take(({ op }) => op === 'place', 'place');
  expect(request).toMatchObject({ constraints });
});

test.each([
  [{}, { waitedMs: 2 ** 33 }],
  [{ limitMs: 500 }, { waitedMs: 2 ** 33, limitMs: 2 ** 33 + 500 }],
])("a detached job's age is added to the queue options %o", async (limit, expected) => {
  harness = await startHarness(programs, ['h2']);
  const gpus = { gpus: 0, gpuMemoryBytes: 0 };
  const job = { detached: '41_4', jobAgeMs: 2 ** 33, wait: { ...gpus, ...limit } };
  await harness.run('true', job).takeFinalFrame();
  const request = await harness.daemon.placementRequests.take(({ op }) => op === 'place', 'place');
  expect(request).toHaveProperty('constraints.wait', { ...gpus, ...expected });
});

describe('the command in a job label', () => {
  // For a user without a name, this prints the ID and fails.
  const user = spawnSync('id', ['-un'], { encoding: 'utf8' }).stdout.trim();
  test.each([
    ['', '/bin/sh -c true'],
    ['command', '/bin/sh -c true'],
    ['program', '/bin/sh'],
    ['nothing', ''],
    ['noting', ''],
  ])('with DSH_SHOW=%s', async (show, command) => {
    harness = await startHarness(programs, ['h2']);
    const client = harness.run('true', {
      remoteShellEnvironment: [`DSH_SHOW=${show}`],
      clientPid: process.pid,
      clientPidNamespace: statSync('/proc/self/ns/pid').ino,
    });
    await client.takeFinalFrame();
    const request = await harness.daemon.placementRequests.take(
      ({ op }) => op === 'place',
      'place',
    );
    expect(request).toMatchObject({ label: { user, command, clientPid: process.pid } });
  });

  test('has no process ID if that is from another PID namespace', async () => {
    harness = await startHarness(programs, ['h2']);
    await harness.run('true', { clientPid: process.pid, clientPidNamespace: 1 }).takeFinalFrame();
    const request = await harness.daemon.placementRequests.take(
      ({ op }) => op === 'place',
      'place',
    );
    expect(request).not.toHaveProperty('label.clientPid');
  });

  test('is truncated if it is long', async () => {
    harness = await startHarness(programs, ['h2']);
    await harness.run(`true ${'x'.repeat(100_000)}`).takeFinalFrame();
    const request = await harness.daemon.placementRequests.take(
      ({ op }) => op === 'place',
      'place',
    );
    expect(request).toMatchObject({ label: { command: `/bin/sh -c true ${'x'.repeat(103)}…` } });
  });
});

test('the choice is explained with -vv', async () => {
  harness = await startHarness(programs, ['h2', 'h3']);
  const client = harness.run('true', { verbosity: 2 });
  await client.takeFinalFrame();
  const notices = client.frames.all.flatMap((frame) =>
    frame.type === 'notice' ? [frame.message] : [],
  );
  expect(notices.join('\n')).toMatch(/h2 .*\n.*h3 /);
});

test('a rejection by the daemon is reported with its reason', async () => {
  harness = await startHarness(programs, []);
  expect(await harness.run('true').takeFinalFrame()).toEqual({
    type: 'failed',
    reason: 'no-node',
    message: 'no node is left',
  });
});

describe('without a daemon', () => {
  test('commands run locally, with one notice per session', async () => {
    harness = await startHarness(programs, ['h2']);
    await harness.daemon.close();
    const first = harness.run('true', { session: 7 });
    expect(await first.take('run-local')).toMatchObject({ node: hostname() });
    expect(await first.take('notice')).toEqual({
      type: 'notice',
      message: `dshd is not running at ${harness.daemonSocketPath}; running locally (create a cluster with dshctl up HOST...)`,
    });
    const second = harness.run('true', { session: 7 });
    await second.take('run-local');
    expect(second.frames.all.some(({ type }) => type === 'notice')).toBe(false);
    await harness.run('true', { session: 8 }).take('notice');
  });

  test('-H tries the named hosts in order', async () => {
    harness = await startHarness(programs, []);
    await harness.daemon.close();
    const client = harness.run('exit 3', { only: ['refusing', 'ann@h2', 'h3'], files: 'node' });
    expect(await client.take('placed')).toMatchObject({ node: 'ann@h2' });
    expect(await client.takeFinalFrame()).toMatchObject({ status: 3 });
  });

  test.each([
    ['--fallback=fail', { requireCluster: true }],
    ['-H with a GPU request', { only: ['h2'], wait: { gpus: 1, gpuMemoryBytes: 0 } }],
    ['-H and -x with the same host', { only: ['h2'], exclude: ['h2'] }],
    ['-x with the local hostname', { exclude: [hostname()] }],
  ])('%s fails', async (_option, constraints) => {
    harness = await startHarness(programs, ['h2']);
    await harness.daemon.close();
    expect(await harness.run('true', constraints).takeFinalFrame()).toMatchObject({
      reason: 'no-node',
    });
  });
});

test('the agent reconnects to a restarted daemon', async () => {
  harness = await startHarness(programs, ['h2']);
  expect(await harness.run('exit 3').takeFinalFrame()).toMatchObject({ status: 3 });
  await harness.daemon.close();
  await harness.run('true').take('run-local');
  const next = await startFakeDaemon(harness.daemonSocketPath, ['h3']);
  expect(await harness.run('true').take('placed')).toMatchObject({ node: 'h3' });
  await next.close();
});

test('each request uses the daemon that its own environment selects', async () => {
  harness = await startHarness(programs, ['h2']);
  expect(await harness.run('true').take('placed')).toMatchObject({ node: 'h2' });
  const other = await startFakeDaemon(`${harness.daemonSocketPath}-other`, ['h3']);
  const remoteShellEnvironment = [`DSH_SOCKET=${harness.daemonSocketPath}-other`];
  expect(await harness.run('true', { remoteShellEnvironment }).take('placed')).toMatchObject({
    node: 'h3',
  });
  expect(await harness.run('true').take('placed')).toMatchObject({ node: 'h2' });
  await other.close();
});
