/** Tests how the runner enforces leases. Every lease lasts at least LEASE_SLACK_MS. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'vitest';
import { createLivenessPipe } from '../../../fixtures/liveness-pipe.ts';
import { startRunner, toBytes } from '../../../fixtures/runner.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';
import { nativeRunner } from '../../program.ts';

const directory = createTemporaryDirectory();
const HOUR_MS = 3_600_000;

test.concurrent('an expired lease ends its command with SIGTERM and then SIGKILL, and no other', async ({
  expect,
}) => {
  const runner = await startRunner(nativeRunner);
  const lifeline = createLivenessPipe(directory);
  const file = join(directory, 'signals');
  const script = `trap 'echo TERM >>"$0"' TERM; exec 3>${lifeline.path}; while :; do sleep 1 & wait; done`;
  const patient = runner.start({ arguments: toBytes('cat') }, { leaseMs: HOUR_MS });
  const job = runner.start({ arguments: toBytes('sh', '-c', script, file) }, { leaseMs: 2000 });
  await lifeline.opened;
  expect(await job.finalFrame()).toMatchObject({
    type: 'lost',
    message: expect.stringContaining('the lease expired'),
  });
  await lifeline.closed;
  expect(readFileSync(file, 'utf8')).toBe('TERM\n');
  patient.send({ type: 'eof', stream: 0 });
  expect(await patient.finalFrame()).toEqual({ type: 'exited', status: 0 });
  runner.link.end();
});

test.concurrent('a command is lost even if it exits with 0 on SIGTERM, or had already exited', async ({
  expect,
}) => {
  const runner = await startRunner(nativeRunner);
  const jobs = [`trap 'exit 0' TERM; sleep 1000 & wait`, 'head -c 1060000 /dev/zero'].map(
    (script) =>
      runner.start(
        { arguments: toBytes('sh', '-c', script) },
        { leaseMs: 2000, withoutCredit: true },
      ),
  );
  for (const job of jobs) expect(await job.finalFrame()).toMatchObject({ type: 'lost' });
  expect(await runner.exited, 'the runner exits with its last lease').toEqual({
    status: 0,
    stderr: '',
  });
});

test.concurrent('neither a START nor a heartbeat that an outage has delayed starts a command', async ({
  expect,
}) => {
  const runner = await startRunner(nativeRunner);
  const file = join(directory, 'started');
  const heartbeat = { type: 'heartbeat', leaseMs: HOUR_MS, idleLeaseMs: 0 } as const;
  const touch = () =>
    runner.start({ arguments: toBytes('touch', file) }, { leaseMs: 2000 }).finalFrame();
  runner.channel.send(heartbeat);
  await runner.start({ arguments: toBytes('sleep', '4.1') }).finalFrame();
  runner.channel.send(heartbeat);
  expect(await touch()).toMatchObject({ type: 'failed', reason: 'no-node' });
  expect(existsSync(file)).toBe(false);
  runner.channel.send(heartbeat);
  runner.channel.send(heartbeat);
  expect(await touch()).toEqual({ type: 'exited', status: 0 });
  runner.link.end();
});

test.concurrent('only a few idle runners wait for agents that have vanished', async ({
  expect,
}) => {
  const runners = await Promise.all(Array.from({ length: 5 }, () => startRunner(nativeRunner)));
  for (const { channel } of runners) {
    channel.send({ type: 'heartbeat', leaseMs: 1, idleLeaseMs: HOUR_MS });
  }
  await Promise.race(runners.map(({ exited }) => exited));
  const outcomes = runners.map((runner) =>
    Promise.race([
      runner.exited.then(() => 'gone'),
      runner
        .start({ arguments: toBytes('sleep', '1') })
        .finalFrame()
        .then(
          ({ type }) => type,
          () => 'gone',
        ),
    ]),
  );
  expect(new Set(await Promise.all(outcomes))).toEqual(new Set(['gone', 'exited']));
  for (const { link } of runners) link.end();
});

test.concurrent('a command ends the long lease of an idle runner', {
  tags: ['slow'],
}, async ({ expect }) => {
  const runner = await startRunner(nativeRunner);
  runner.channel.send({ type: 'heartbeat', leaseMs: HOUR_MS, idleLeaseMs: HOUR_MS });
  expect(await runner.start({}, { leaseMs: 10_000 }).finalFrame()).toEqual({
    type: 'exited',
    status: 0,
  });
  await runner.exited;
});
