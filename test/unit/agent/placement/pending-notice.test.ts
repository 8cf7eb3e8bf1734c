/** Tests the notices that a queued command prints. */
import { afterEach, expect, test, vi } from 'vitest';
import { createPendingNotifier } from '../../../../src/agent/placement/pending-notice.ts';

const reservation = {
  reportStarted() {},
  markExited() {},
  reportConnection() {},
  release() {},
};
const command = { isFinished: () => false, onQueued() {} };

afterEach(() => void vi.useRealTimers());

test('the time waited is an integer, as the daemon requires when a request is resent', async () => {
  const notice = createPendingNotifier(
    { wait: { gpus: 1, gpuMemoryBytes: 0 }, verbosity: 0, isUnderMake: false },
    () => {},
    command,
  );
  notice.onPending(reservation, '1 GPU');
  await new Promise((resolve) => setImmediate(resolve));
  expect(notice.waitedMs()).toSatisfy(Number.isInteger);
  notice.onPlaced({ node: 'h1' });
});

test('a command that queues again prints its pending reason again', () => {
  vi.useFakeTimers();
  const messages: string[] = [];
  const notice = createPendingNotifier(
    { wait: { gpus: 1, gpuMemoryBytes: 0 }, verbosity: 0, isUnderMake: false },
    (message) => messages.push(message),
    command,
  );
  for (const node of ['h1', 'h2']) {
    notice.onPending(reservation, '1 GPU');
    vi.advanceTimersByTime(2000);
    notice.onPlaced({ node });
  }
  expect(messages).toEqual([
    'waiting for 1 GPU',
    'h1, after 2s',
    'waiting for 1 GPU',
    'h2, after 4s',
  ]);
});

test.each([
  [900, false, []],
  [100_000, false, ['waiting for 2 CPUs']],
  [100_000, true, []],
])(
  'after waiting %i ms for CPUs (under make: %s), the notices are %j',
  (ms, isUnderMake, lines) => {
    vi.useFakeTimers();
    const messages: string[] = [];
    const notice = createPendingNotifier(
      { wait: { gpus: 0, gpuMemoryBytes: 0 }, verbosity: 0, isUnderMake },
      (message) => messages.push(message),
      command,
    );
    for (const node of ['h1', 'h2']) {
      notice.onPending(reservation, '2 CPUs');
      vi.advanceTimersByTime(ms);
      notice.onPlaced({ node });
    }
    expect(messages).toEqual(lines);
  },
);
