import { afterEach, expect, test, vi } from 'vitest';
import { createWaitingNotice } from '../../../../src/agent/placement/pending-notice.ts';

afterEach(() => void vi.useRealTimers());

test('the time waited is a whole number, which the daemon expects if a request comes again', async () => {
  const notice = createWaitingNotice({
    request: { wait: { gpus: 1, gpuMemoryBytes: 0 }, verbosity: 0, isUnderMake: false },
    reply() {},
    reservation: undefined,
    isGone: false,
  });
  notice.onWaiting({ started() {}, ended() {}, unreachable() {} }, '1 GPU');
  await new Promise((resolve) => setImmediate(resolve));
  expect(notice.waitedMs()).toSatisfy(Number.isInteger);
  notice.end({ node: 'h1' });
});

test('a command that waits again says so again', () => {
  vi.useFakeTimers();
  const said: string[] = [];
  const notice = createWaitingNotice({
    request: { wait: { gpus: 1, gpuMemoryBytes: 0 }, verbosity: 0, isUnderMake: false },
    reply: ({ message }) => said.push(message),
    reservation: undefined,
    isGone: false,
  });
  for (const node of ['h1', 'h2']) {
    notice.onWaiting({ started() {}, ended() {}, unreachable() {} }, '1 GPU');
    vi.advanceTimersByTime(2000);
    notice.end({ node });
  }
  expect(said).toEqual(['waiting for 1 GPU', 'h1, after 2s', 'waiting for 1 GPU', 'h2, after 4s']);
});

test.each([
  [2000, false, []],
  [100_000, false, ['waiting for 2 CPUs']],
  [100_000, true, []],
])(
  'after waits of %i ms for CPUs, under make: %s, the user has read %j',
  (ms, isUnderMake, lines) => {
    vi.useFakeTimers();
    const said: string[] = [];
    const notice = createWaitingNotice({
      request: { wait: { gpus: 0, gpuMemoryBytes: 0 }, verbosity: 0, isUnderMake },
      reply: ({ message }) => said.push(message),
      reservation: undefined,
      isGone: false,
    });
    for (const node of ['h1', 'h2']) {
      notice.onWaiting({ started() {}, ended() {}, unreachable() {} }, '2 CPUs');
      vi.advanceTimersByTime(ms);
      notice.end({ node });
    }
    expect(said).toEqual(lines);
  },
);
