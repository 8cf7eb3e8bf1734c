/**
 * Tests the life cycle of a command: placement, failover, lost connections, retries and cleanup.
 */
import { readFileSync } from 'node:fs';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { commandDefaults, encodeCommand } from '../../../fixtures/wire/command-codec.ts';
import { createPrograms, type Programs, type Harness, startHarness } from '../fixtures/harness.ts';
import { eventually } from '../../../fixtures/eventually.ts';

let programs: Programs;
let harness: Harness;
beforeAll(async () => {
  programs = await createPrograms();
});
afterEach(() => harness.close());
afterAll(() => programs.remove());

async function expectReservationsReleased(): Promise<void> {
  await harness.daemon.notifications.take(({ op }) => op === 'finished', 'finished');
  expect(harness.daemon.liveJobs()).toBe(0);
}

describe('a command that is placed on a remote node', () => {
  test('reports its node, start, output and exit status to the client', async () => {
    harness = await startHarness(programs, ['h2']);
    const client = harness.run('read -r word; echo out; echo err >&2; exit 5');
    expect(await client.take('placed')).toMatchObject({ node: 'h2' });
    expect((await client.take('started')).pid).toBeGreaterThan(0);
    const started = await harness.daemon.notifications.take(
      ({ op }) => op === 'started',
      'started',
    );
    expect(started).toHaveProperty('pid', expect.any(Number));
    client.send({ type: 'eof', stream: 0 });
    expect(await client.takeFinalFrame()).toMatchObject({ type: 'exited', status: 5 });
    await client.closed;
    expect(client.output(1)).toBe('out\n');
    expect(client.output(2)).toBe('err\n');
    const finished = await harness.daemon.notifications.take(
      ({ op }) => op === 'finished',
      'finished',
    );
    expect(finished).toHaveProperty('outcome', '5');
    expect(harness.daemon.liveJobs()).toBe(0);
  });

  test('receives its input and signals', async () => {
    harness = await startHarness(programs, ['h2']);
    const client = harness.run('read -r word; echo "got $word"; sleep 60');
    await client.take('started');
    client.send({ type: 'data', stream: 0, bytes: Buffer.from('bread\n') });
    await client.takeOutput('got bread');
    client.send({ type: 'signal', signal: 9, isForGroup: 0 });
    expect(await client.takeFinalFrame()).toMatchObject({ type: 'signaled', signal: 9 });
    const finished = await harness.daemon.notifications.take(
      ({ op }) => op === 'finished',
      'finished',
    );
    expect(finished).toHaveProperty('outcome', 'SIGKILL');
  });

  test('moves to the next node if its working directory is missing', async () => {
    harness = await startHarness(programs, ['h2', 'h3']);
    const client = harness.run('', {}, '/no/such/directory');
    expect(await client.takeFinalFrame()).toMatchObject({
      type: 'failed',
      reason: 'no-directory',
      message: expect.stringMatching(/^h3: .*\/no\/such\/directory/) as string,
    });
    expect(harness.daemon.placementRequests.all).toHaveLength(3);
    await expectReservationsReleased();
  });
});

describe('a command that is placed on the local node', () => {
  test('is run by its client, and stays reserved while the client is connected', async () => {
    harness = await startHarness(programs, ['local']);
    const client = harness.run('true');
    expect(await client.take('run-local')).toMatchObject({ node: 'local' });
    await harness.daemon.notifications.take(({ op }) => op === 'started', 'started');
    expect(harness.daemon.liveJobs()).toBe(1);
    client.close();
    await expectReservationsReleased();
  });
});

describe('an unreachable node', () => {
  test('is skipped without a notice', async () => {
    harness = await startHarness(programs, ['refusing', 'nologin', 'h3']);
    const client = harness.run('exit 3');
    expect(await client.take('placed')).toMatchObject({ node: 'h3' });
    expect(await client.takeFinalFrame()).toMatchObject({ type: 'exited', status: 3 });
    expect(client.frames.all.some((frame) => frame.type === 'notice')).toBe(false);
    const unreachable = harness.daemon.notifications.all.filter(({ op }) => op === 'unreachable');
    expect(unreachable).toHaveLength(2);
    await expectReservationsReleased();
  });

  test('is reported with -v', async () => {
    harness = await startHarness(programs, ['refusing', 'h3']);
    const client = harness.run('true', { verbosity: 1 });
    expect(await client.take('notice')).toMatchObject({
      message:
        'refusing: ssh: connect to host refusing port 22: Connection refused; trying another node',
    });
    expect(await client.takeFinalFrame()).toMatchObject({ type: 'exited' });
  });

  test('is reported only once, as the error, if it was the last candidate', async () => {
    harness = await startHarness(programs, ['nologin', 'refusing']);
    const client = harness.run('true', { verbosity: 1 });
    expect(await client.takeFinalFrame()).toEqual({
      type: 'failed',
      reason: 'no-node',
      message: 'refusing: ssh: connect to host refusing port 22: Connection refused',
    });
    const notices = client.frames.all.filter(({ type }) => type === 'notice');
    expect(notices).toEqual([
      {
        type: 'notice',
        message: 'nologin: This account is currently not available.; trying another node',
      },
    ]);
  });

  test('is followed by the local node if that is the next best', async () => {
    harness = await startHarness(programs, ['refusing', 'local']);
    expect(await harness.run('true').take('run-local')).toMatchObject({ node: 'local' });
  });

  test.each([
    ['nologin', 'nologin: This account is currently not available.'],
    [
      'speaks-version-99',
      'speaks-version-99: its dshexec uses protocol version 99, but the local dsh uses 19;',
    ],
    ['flooding', 'flooding: received unexpected output instead of a response from dshexec'],
  ])('fails with an explanation: %s', async (node, message) => {
    harness = await startHarness(programs, [node]);
    const finalFrame = await harness.run('true').takeFinalFrame();
    expect(finalFrame).toMatchObject({ type: 'failed', reason: 'no-node' });
    expect(finalFrame).toHaveProperty('message', expect.stringContaining(message));
  });

  test('that hangs is skipped after the connect timeout, but its login may finish', async () => {
    harness = await startHarness(programs, ['hung', 'h2'], 1500);
    const client = harness.run('exit 4', { verbosity: 1 });
    const { message } = await client.take('notice');
    expect(message).toMatch(/^hung: no response within 1.5s/);
    expect(await client.takeFinalFrame()).toMatchObject({ type: 'exited', status: 4 });
    const pid = Number(readFileSync(programs.hungPidFile, 'utf8'));
    process.kill(pid, 'SIGCONT');
    const finalFrame = await harness.run('exit 5', { only: ['hung'] }).takeFinalFrame();
    expect(finalFrame).toMatchObject({ type: 'exited', status: 5 });
    expect(Number(readFileSync(programs.hungPidFile, 'utf8'))).toBe(pid);
  });

  test('fails with an explanation if the remote shell does not exist', async () => {
    harness = await startHarness(programs, ['h2']);
    const finalFrame = await harness.run('true', { remoteShell: '/no/such/ssh' }).takeFinalFrame();
    expect(finalFrame).toHaveProperty(
      'message',
      expect.stringContaining('cannot run /no/such/ssh'),
    );
  });
});

describe('a lost channel', () => {
  test.each([
    ['dies-at-start', 0],
    ['dies-when-started', 4242],
    ['dies-after-output', 4242],
    ['sends-garbage', 0],
  ])('leaves the outcome unknown: %s', async (node, pid) => {
    harness = await startHarness(programs, [node, 'h2']);
    const finalFrame = await harness.run('true').takeFinalFrame();
    expect(finalFrame).toMatchObject({ type: 'lost', pid });
    expect(finalFrame).toHaveProperty(
      'message',
      expect.stringContaining(`${node}: connection lost`),
    );
    await expectReservationsReleased();
  });

  test('is detected when the real runner is killed', async () => {
    harness = await startHarness(programs, ['h2']);
    // With exec, the command dies with its parent and leaves nothing to clean up.
    const client = harness.run('echo "runner $PPID."; exec sleep 60');
    const { pid } = await client.take('started');
    const runner = Number(/runner (\d+)/.exec(await client.takeOutput('.\n'))![1]);
    process.kill(runner, 'SIGKILL');
    expect(await client.takeFinalFrame()).toMatchObject({ type: 'lost', pid });
  });

  test.each(['dies-at-start', 'dies-when-started'])(
    'lets a command with --retry run again: %s',
    async (node) => {
      harness = await startHarness(programs, [node, 'h2']);
      const client = harness.run('read -r word || echo "end of input"', { retries: 1 });
      client.send({ type: 'eof', stream: 0 });
      expect((await client.take('notice')).message).toMatch(/^dies-.*retrying the command$/);
      expect(await client.takeFinalFrame()).toMatchObject({ type: 'exited', status: 0 });
      expect(client.output(1)).toBe('end of input\n');
      expect(client.frames.all.filter(({ type }) => type === 'started')).toHaveLength(1);
    },
  );

  test('replays undelivered input to the retry', async () => {
    harness = await startHarness(programs, ['dies-at-start', 'h2']);
    const client = harness.run('read -r word; echo "got $word"', { retries: 1 });
    await client.take('notice');
    client.send({ type: 'data', stream: 0, bytes: Buffer.from('bread\n') });
    await client.takeOutput('got bread');
  });

  test.each([
    ['dies-after-output', 'output was forwarded', undefined],
    ['dies-on-input', 'input was consumed', { type: 'data', stream: 0, bytes: Buffer.from('x') }],
    ['dies-on-signal', 'a signal was delivered', { type: 'signal', signal: 15, isForGroup: 0 }],
  ] as const)('causes no retry after %s: %s', async (node, _why, clientFrame) => {
    harness = await startHarness(programs, [node, 'h2']);
    const client = harness.run('true', { retries: 3 });
    await client.take('started');
    if (clientFrame) client.send(clientFrame);
    expect(await client.takeFinalFrame()).toMatchObject({ type: 'lost', pid: 4242 });
  });

  test('causes a retry that reads a regular file on stdin from its original offset', async () => {
    harness = await startHarness(programs, ['dies-when-started', 'h2']);
    const inputFile = Buffer.alloc(32);
    inputFile.writeBigUInt64BE(2n);
    const command = encodeCommand({
      ...commandDefaults,
      arguments: ['head', '-n1'].map((each) => Buffer.from(each)),
      environment: [],
      directory: Buffer.from('/'),
      umask: 0o022,
      inputFile,
    });
    const client = harness.run('', { command, stdinCopy: Buffer.from('a\nb\nc\n'), retries: 1 });
    await client.takeOutput('b\n');
    expect(await client.take('input-offset')).toMatchObject({ offset: 4 });
  });

  test('causes no more retries than were requested', async () => {
    harness = await startHarness(programs, ['dies-at-start', 'dies-when-started', 'h2']);
    expect(await harness.run('true', { retries: 1 }).takeFinalFrame()).toMatchObject({
      type: 'lost',
    });
  });

  test('causes a retry on the local node through a runner, which gets the buffered input', async () => {
    harness = await startHarness(programs, ['dies-when-started', 'local']);
    const client = harness.run('read -r word || exit 6', { retries: 1 });
    client.send({ type: 'eof', stream: 0 });
    expect(await client.takeFinalFrame()).toMatchObject({ type: 'exited', status: 6 });
    expect(client.frames.all.some(({ type }) => type === 'run-local')).toBe(false);
  });

  test('causes no rerun of a recipe command on a node that shares its files', {
    tags: ['slow'],
  }, async () => {
    harness = await startHarness(programs, ['dies-when-started', 'h2']);
    expect(
      await harness.run('true', { retries: 2, isRecipe: true }).takeFinalFrame(),
    ).toMatchObject({
      type: 'lost',
      message: expect.stringContaining('not rerun because dsh cannot tell what it has changed'),
    });
  });

  test('is what the client is told if no other node is reachable for a retry', async () => {
    harness = await startHarness(programs, ['dies-when-started', 'refusing']);
    expect(await harness.run('true', { retries: 1 }).takeFinalFrame()).toMatchObject({
      type: 'lost',
    });
  });
});

describe('a client that disconnects', () => {
  test('has its command and all descendants terminated', async () => {
    harness = await startHarness(programs, ['h2']);
    const client = harness.run('sleep 60 & echo "child $!."; wait');
    const child = Number(/child (\d+)/.exec(await client.takeOutput('.\n'))![1]);
    client.close();
    await expectReservationsReleased();
    await eventually(() => expect(() => process.kill(child, 0)).toThrow('ESRCH'));
    await eventually(() =>
      expect(harness.agent.counts()).toEqual({ clients: 0, channels: 1, jobs: 0 }),
    );
  });

  test('while the channel is being opened has its reservation released', async () => {
    harness = await startHarness(programs, ['hung']);
    const client = harness.run('true');
    await harness.daemon.placementRequests.take(({ op }) => op === 'place', 'place');
    await eventually(() => expect(harness.daemon.liveJobs()).toBe(1));
    client.close();
    await expectReservationsReleased();
  });
});

test('frames for unknown jobs do not affect other commands', async () => {
  harness = await startHarness(programs, ['sends-stray-frames']);
  const finalFrames = [harness.run('true'), harness.run('true')].map((client) =>
    client.takeFinalFrame(),
  );
  expect(await Promise.all(finalFrames)).toMatchObject([{ status: 7 }, { status: 7 }]);
});

test('output arrives in the pieces in which it was written, although the transport splits it', async () => {
  harness = await startHarness(programs, ['h2']);
  // A new connection sends only 8 KiB at a time.
  const client = harness.run('dd if=/dev/zero bs=60000 count=1 2>/dev/null');
  expect((await client.take('data')).bytes).toHaveLength(60_000);
});

test('a slow reader stalls only its own command', async () => {
  harness = await startHarness(programs, ['h2']);
  const slow = harness.run('head -c 4000000 /dev/zero; echo done >&2');
  await slow.take('started');
  const quick = harness.run('head -c 100000 /dev/zero | wc -c');
  expect(await quick.takeOutput('\n')).toBe('100000\n');
  expect(await quick.takeFinalFrame()).toMatchObject({ status: 0 });
  let bytes = 0;
  while (bytes < 4_000_000) {
    const { stream, bytes: chunk } = await slow.take('data');
    bytes += chunk.length;
    slow.send({ type: 'credit', stream, bytes: chunk.length });
  }
  expect(await slow.takeFinalFrame()).toMatchObject({ status: 0 });
});

test('three hundred concurrent commands succeed and leak nothing', async () => {
  harness = await startHarness(programs, ['h2']);
  const clients = Array.from({ length: 300 }, (_, index) => harness.run(`echo ${index}`));
  const finalFrames = await Promise.all(clients.map((client) => client.takeFinalFrame()));
  expect(
    finalFrames.every((finalFrame) => finalFrame.type === 'exited' && finalFrame.status === 0),
  ).toBe(true);
  expect(clients.map((client) => client.output(1))).toEqual(
    clients.map((_, index) => `${index}\n`),
  );
  await Promise.all(clients.map((client) => client.closed));
  await eventually(() => {
    expect(harness.agent.counts()).toEqual({ clients: 0, channels: 1, jobs: 0 });
    expect(harness.daemon.liveJobs()).toBe(0);
  });
});
