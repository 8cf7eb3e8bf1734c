/** Tests heartbeats, outages and leases on the agent's side, with fake timers. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { monitorConnection } from '../../../../src/agent/transport/connection.ts';
import { SHORT_LEASE_MS } from '../../../../src/agent/transport/leases.ts';
import type { LoginExit } from '../../../../src/agent/transport/login.ts';
import { type Frame, getLeaseGraceMs, LEASE_SLACK_MS } from '../../../../src/core/wire/frame.ts';

const HOUR_MS = 3_600_000;
const IDLE_LEASE_MS = 10 * HOUR_MS;
const sent: Frame[] = [];
const events: string[] = [];
let hasLogin: boolean;
let exitLogin: (exit: LoginExit) => void;
let connection: ReturnType<typeof monitorConnection>;
const reconnect = vi.fn<() => void>();
const resume = vi.fn<() => Promise<LoginExit | undefined>>();

beforeEach(() => {
  vi.useFakeTimers();
  reconnect.mockClear();
  resume.mockReset();
  sent.length = 0;
  events.length = 0;
  hasLogin = true;
  const transport = {
    destination: 'h2',
    onLoginExit(listener: typeof exitLogin) {
      exitLogin = listener;
    },
    hasLogin: () => hasLogin,
    reconnect,
    resume,
    resetBackoff() {},
    stop: () => void events.push('stop'),
  };
  connection = monitorConnection(transport, (frame) => sent.push(frame), IDLE_LEASE_MS);
});
afterEach(() => void vi.useRealTimers());

function acquire(leaseMs: number): () => void {
  return connection.acquireLease(leaseMs, {
    onConnectionChange: (isConnected) => events.push(isConnected ? 'restored' : 'disconnected'),
    onProblem: (message) => events.push(message),
    onLost: (reason) => events.push(reason),
  });
}

const echo = (): void => connection.recordFrame({ type: 'heartbeat', leaseMs: 0, idleLeaseMs: 0 });

test('a heartbeat waits for the previous echo, and carries the longest lease', () => {
  const release = acquire(HOUR_MS);
  echo();
  vi.advanceTimersByTime(1000);
  release();
  echo();
  vi.advanceTimersByTime(10_000);
  const idle = { idleLeaseMs: IDLE_LEASE_MS };
  expect(sent).toMatchObject([idle, { leaseMs: HOUR_MS, idleLeaseMs: 0 }, idle]);
});

test('an outage is reported once, and so is its end', () => {
  acquire(HOUR_MS);
  vi.advanceTimersByTime(4000);
  expect(reconnect).not.toHaveBeenCalled();
  vi.advanceTimersByTime(120_000);
  expect(reconnect).toHaveBeenCalled();
  echo();
  echo();
  expect(events).toEqual(['disconnected', 'restored']);
});

test('frames that an exited ssh has left behind do not end the outage', () => {
  acquire(HOUR_MS);
  hasLogin = false;
  exitLogin({ kind: 'failed', reason: 'ssh was killed' });
  echo();
  for (let i = 0; i < 2; i += 1) exitLogin({ kind: 'rejected', reason: 'Permission denied' });
  expect(events).toEqual(['disconnected', 'cannot log in again: Permission denied']);
});

test.each([1000, 15_000, HOUR_MS])(
  'a lease of %i ms expires only after the runner has sent SIGKILL',
  (leaseMs) => {
    acquire(leaseMs);
    acquire(2 * HOUR_MS);
    vi.advanceTimersByTime(999);
    echo();
    vi.advanceTimersByTime(leaseMs + LEASE_SLACK_MS + getLeaseGraceMs(leaseMs));
    expect(events.join()).not.toContain('expired');
    vi.advanceTimersByTime(3000);
    expect(events.filter((event) => event !== 'disconnected')).toEqual([
      expect.stringContaining('has expired'),
    ]);
  },
);

test('the time for which the agent was suspended expires nothing, but calls for a probe', async () => {
  acquire(1000);
  vi.setSystemTime(Date.now() + HOUR_MS);
  vi.advanceTimersByTime(1000);
  const isResponsive = connection.isResponsive(3000);
  expect(sent.at(-1)).toEqual({ type: 'ping' });
  connection.recordFrame({ type: 'pong' });
  expect({ isResponsive: await isResponsive, events }).toEqual({ isResponsive: true, events: [] });
});

test.for([
  { link: 'a fast link', delaysMs: [1], expectedMs: 1 },
  { link: 'a fast link to a busy host', delaysMs: [12, 8, 40, 4, 9, 16, 1], expectedMs: 1 },
  { link: 'a slow link', delaysMs: [37, 30, 36], expectedMs: 30 },
])(
  'the round trip of $link is the smallest sample, despite echoes',
  async ({ delaysMs, expectedMs }) => {
    const rttMs = connection.measureRttMs();
    for (const delayMs of delaysMs) {
      echo();
      await vi.advanceTimersByTimeAsync(delayMs);
      connection.recordFrame({ type: 'pong' });
      await vi.advanceTimersByTimeAsync(0);
    }
    expect(await rttMs).toBe(expectedMs);
    expect(sent.filter(({ type }) => type === 'ping')).toHaveLength(delaysMs.length);
  },
);

test('a channel is closed when its last lease expires', () => {
  acquire(SHORT_LEASE_MS);
  vi.advanceTimersByTime(SHORT_LEASE_MS + 6000);
  expect(events).toEqual(['disconnected', 'the lease of 15s has expired', 'stop']);
});

test('an idle channel sends one heartbeat a minute', () => {
  let echoCount = 0;
  for (let second = 0; second < 3600; second += 1) {
    for (; echoCount < sent.length; echoCount += 1) echo();
    vi.advanceTimersByTime(1000);
  }
  expect(sent.length).toBeLessThan(100);
  expect(sent.length).toBeGreaterThan(60);
});

test('a retired channel closes only after its last lease', () => {
  const release = acquire(HOUR_MS);
  connection.retire();
  vi.advanceTimersByTime(60_000);
  expect(events).not.toContain('stop');
  release();
  vi.advanceTimersByTime(60_000);
  expect(events).toContain('stop');
});

test('an idle channel waits out its lease without logging in', () => {
  hasLogin = false;
  exitLogin({ kind: 'failed', reason: 'Connection reset by peer' });
  vi.advanceTimersByTime(IDLE_LEASE_MS);
  expect(events).toEqual([]);
  vi.advanceTimersByTime(60_000);
  expect(events).toEqual(['stop']);
  expect([reconnect.mock.calls, resume.mock.calls]).toEqual([[], []]);
});

test('a wakeup ends only after a heartbeat has confirmed a new echo', async () => {
  // The echo of the first heartbeat has been on its way for an hour.
  vi.advanceTimersByTime(HOUR_MS);
  const onAwake = vi.fn<(isAwake: boolean) => void>();
  for (let i = 0; i < 2; i += 1) void connection.wake(3000).then(onAwake);
  echo();
  await vi.advanceTimersByTimeAsync(100);
  expect(onAwake).not.toHaveBeenCalled();
  echo();
  await vi.advanceTimersByTimeAsync(100);
  expect(onAwake.mock.calls).toEqual([[true], [true]]);
  expect(sent).toHaveLength(3);
  expect(resume).not.toHaveBeenCalled();
});

test('commands share one login for a silent channel, which outlasts a failure', async () => {
  vi.advanceTimersByTime(HOUR_MS);
  resume.mockResolvedValue({ kind: 'rejected', reason: 'Permission denied' });
  const results = Promise.allSettled([connection.wake(3000), connection.wake(3000)]);
  await vi.advanceTimersByTimeAsync(3100);
  const failure = { reason: new Error('Permission denied') };
  expect(await results).toMatchObject([failure, failure]);
  expect(resume).toHaveBeenCalledOnce();
  expect(events).toEqual([]);
});

test('an idle channel is given up if its remote end does not respond to a new login', async () => {
  vi.advanceTimersByTime(HOUR_MS);
  resume.mockResolvedValue({ kind: 'failed', reason: 'no response', hasTimedOut: true });
  const isAwake = connection.wake(3000);
  await vi.advanceTimersByTimeAsync(3100);
  expect(await isAwake).toBe(false);
});

test('a channel is not woken after a sleep that was longer than its lease', async () => {
  vi.setSystemTime(Date.now() + IDLE_LEASE_MS + 1);
  expect(await connection.wake(3000)).toBe(false);
  expect(resume).not.toHaveBeenCalled();
});

test('a runner that is gone after a long suspend is explained by the lease', () => {
  acquire(HOUR_MS);
  acquire(3 * HOUR_MS);
  vi.setSystemTime(Date.now() + 2 * HOUR_MS);
  connection.close('the node has restarted');
  expect(events).toEqual(['the lease of 1h has expired', 'the node has restarted']);
});
