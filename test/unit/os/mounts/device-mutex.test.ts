/** Tests that slow file operations are told apart from a hung filesystem. */
import { setImmediate } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import {
  createDeviceMutex,
  createScanMutex,
  startInactivityTimeout,
} from '../../../../src/os/mounts/device-mutex.ts';

test('the timeout expires only when no operation completes', async ({ onTestFinished }) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const events: string[] = [];
  const { timedOut, withDeviceLock } = startInactivityTimeout(1000, createDeviceMutex());
  void timedOut.then((event) => events.push(event));
  for (const delayMs of [600, 700, 800, 5000]) {
    const operation = withDeviceLock(
      1n,
      () => new Promise((resolve) => setTimeout(resolve, delayMs)),
    );
    void operation.then(() => events.push(`${delayMs} ms`));
  }
  await vi.runAllTimersAsync();
  expect(events).toEqual(['600 ms', '700 ms', '800 ms', 'timed-out', '5000 ms']);
});

test('a scan leaves a thread free however many mounts are dead, and continues when one responds', async () => {
  const localDisk = 0n;
  const withDeviceLock = createScanMutex((device) => device !== localDisk);
  const responders: (() => void)[] = [];
  for (const device of [1n, 2n, 3n, 4n, 5n]) {
    void withDeviceLock(device, () => new Promise<void>((respond) => responders.push(respond)));
  }

  expect(await withDeviceLock(localDisk, async () => 'done')).toBe('done');
  await setImmediate();
  expect(responders).toHaveLength(3);
  responders[0]!();
  await setImmediate();
  expect(responders).toHaveLength(4);
});
