/** Tests the kernel-enforced locks on CPUs and memory, without a daemon that could mask an error. */
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { parseResourceLocks } from '../../../../src/core/state/resource-locks.ts';
import { startRunner, toBytes } from '../../../fixtures/runner.ts';
import { nativeRunner } from '../../program.ts';

/** Starts a runner with a pool of its own. */
async function startPool() {
  const runner = await startRunner(nativeRunner);
  onTestFinished(() => runner.link.destroy());
  const pool = randomBytes(8).toString('hex');
  return {
    start: (amounts: string, script = 'exec cat') =>
      runner.start(
        { arguments: toBytes('sh', '-c', script) },
        { resourceLock: `${pool}/7/${amounts}` },
      ),
    listLocks: () => parseResourceLocks(readFileSync('/proc/net/unix', 'utf8'), pool, 0, String),
  };
}

test.each([
  ['CPUs', '3,4/0,100', '1,4/0,100'],
  ['memory', '1,4/60,100', '3,4/40,100'],
])('only one of several jobs gets the same %s, and the rest stays free', async (_, lock, rest) => {
  const { start } = await startPool();
  const first = start(lock);
  await first.frame('started');
  for (const job of [start(lock), start(lock)]) {
    expect(await job.finalFrame()).toMatchObject({ type: 'failed', reason: 'no-node' });
  }
  first.send({ type: 'eof', stream: 0 });
  await first.finalFrame();
  await start(lock).frame('started');
  await start(rest).frame('started');
});

test('a job that does not wait for CPUs starts on a full node, and advertises them all', async () => {
  const { start, listLocks } = await startPool();
  await start('3000,3000/0,100').frame('started');
  await start('2125,0/1,100').frame('started');
  expect(listLocks().toSorted((a, b) => a.memoryBytes - b.memoryBytes)).toMatchObject([
    { id: 7, cpus: 3, memoryBytes: 0, uid: process.getuid!() },
    { id: 7, cpus: 2.125, memoryBytes: 2 ** 20 },
  ]);
  expect(await start('1,4/0,100').finalFrame()).toMatchObject({ reason: 'no-node' });
});

test('the lock is gone when the exit is reported, even if a server stays behind', async () => {
  const { start, listLocks } = await startPool();
  const script = 'setsid sleep 5 <&- >&- 2>&- &';
  expect(await start('4,4/0,100', script).finalFrame()).toMatchObject({ status: 0 });
  expect(listLocks()).toEqual([]);
  await start('4,4/0,100').frame('started');
});
