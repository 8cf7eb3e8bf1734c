/** Tests heartbeats, outages and leases on the agent's side, with fake timers. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { monitorConnection } from '../../../../src/agent/transport/connection.ts';
import { SHORT_LEASE_MS } from '../../../../src/agent/transport/leases.ts';
import type { LoginExit } from '../../../../src/agent/transport/login.ts';
import { type Frame, getLeaseGraceMs, LEASE_SLACK_MS } from '../../../../src/core/wire/frame.ts';

const HOUR_MS = 3_600_000;
let sent: Frame[];
let events: string[];
let hasLogin: boolean;
let exitLogin: (exit: LoginExit) => void;
let connection: ReturnType<typeof monitorConnection>;
const reconnect = vi.fn<() => void>();

beforeEach(() => {
  vi.useFakeTimers();
  reconnect.mockClear();
  [sent, events, hasLogin] = [[], [], true];
  const transport = {
    onLoginExit: (listener: typeof exitLogin) => void (exitLogin = listener),
    hasLogin: () => hasLogin,
    reconnect,
    resetBackoff() {},
    stop: () => void events.push('stop'),
  };
  connection = monitorConnection(transport, (frame) => sent.push(frame));
});
afterEach(() => void vi.useRealTimers());

function acquire(leaseMs: number): () => void {
  return connection.acquireLease(leaseMs, {
    onConnectionChange: (isConnected) => events.push(isConnected ? 'restored' : 'disconnected'),
    onProblem: (message) => events.push(message),
    onLost: (reason) => events.push(reason),
  });
}

const echo = (): void => connection.recordFrame({ type: 'heartbeat', leaseMs: 0 });

test('a heartbeat waits for the previous echo, and carries the longest lease', () => {
  const release = acquire(HOUR_MS);
  echo();
  vi.advanceTimersByTime(1000);
  release();
  echo();
  vi.advanceTimersByTime(10_000);
  expect(sent).toEqual(
    [SHORT_LEASE_MS, HOUR_MS, SHORT_LEASE_MS].map((leaseMs) => ({ type: 'heartbeat', leaseMs })),
  );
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

test('a channel without leases is closed after a short outage', () => {
  vi.advanceTimersByTime(SHORT_LEASE_MS + 1000);
  expect(events).toEqual(['stop']);
});

test('a runner that is gone after a long suspend is explained by the lease', () => {
  acquire(HOUR_MS);
  acquire(3 * HOUR_MS);
  vi.setSystemTime(Date.now() + 2 * HOUR_MS);
  connection.close('the node has restarted');
  expect(events).toEqual(['the lease of 1h has expired', 'the node has restarted']);
});
