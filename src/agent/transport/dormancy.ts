/**
 * Manages a connection that has no leases. It soon becomes _dormant_: it sends few heartbeats, and
 * never logs in. By the next command, its ssh may have exited, or may wait on a TCP connection that
 * a sleep or a change of network has silently broken.
 */
import { succeedsWithin } from '../timeout.ts';
import { DORMANT_HEARTBEAT_MS, type HeartbeatMonitor } from './heartbeat.ts';
import { SHORT_LEASE_MS } from './leases.ts';
import { TIME_SCALE } from './time-scale.ts';
import type { Transport } from './transport.ts';

/** The idle state of one connection. */
export interface Dormancy {
  /**
   * Counts an idle interval, and stops the transport if the idle lease has expired. Call it in each
   * heartbeat interval without leases.
   */
  onIdleInterval(): void;
  /** Makes the transport stop when it would become dormant. */
  retire(): void;
  isRetired(): boolean;
  /** Makes the transport stop as soon as it is idle. Call it for each command. */
  stopWhenIdle(): void;
  /** Records that a command uses the connection. */
  recordUse(): void;
  /**
   * Prepares the connection for a command, as `Connection.wake` describes. Concurrent calls share
   * one login.
   */
  wake(timeoutMs: number): Promise<boolean>;
}

/** The lease that outlasts the pauses between dormant heartbeats. The idle lease extends it. */
export const DORMANT_LEASE_MS = 3 * DORMANT_HEARTBEAT_MS;
const DORMANT_AFTER_INTERVALS = 30 * TIME_SCALE;
/** The idle intervals that `stopWhenIdle` allows, so that the steps of one command share a login. */
const STOP_AFTER_INTERVALS = 3;
/** How long the old ssh may be silent before a new login competes with it. */
const LOGIN_DELAY_MS = 1000;

/**
 * Creates the state of a connection that has just been used.
 *
 * @param idleLeaseMs How long an outage the transport survives.
 */
export function createDormancy(
  transport: Pick<Transport, 'hasLogin' | 'resume' | 'stop'>,
  heartbeat: HeartbeatMonitor,
  idleLeaseMs: number,
): Dormancy {
  let idleIntervals = 0;
  const ending = { isRetired: false, stopsWhenIdle: false };
  let waking: Promise<boolean> | undefined;
  const isExpired = (): boolean => heartbeat.getElapsedMs() > Math.max(idleLeaseMs, SHORT_LEASE_MS);

  return {
    onIdleInterval() {
      if (waking) return;
      idleIntervals += 1;
      if (isExpired()) {
        transport.stop('the connection was lost');
      } else if (ending.stopsWhenIdle && idleIntervals >= STOP_AFTER_INTERVALS) {
        transport.stop('its last command has ended');
      } else if (idleIntervals >= DORMANT_AFTER_INTERVALS) {
        if (ending.isRetired) transport.stop('new commands use another connection');
        else heartbeat.slowDown();
      }
    },
    retire() {
      ending.isRetired = true;
    },
    isRetired: () => ending.isRetired,
    stopWhenIdle() {
      ending.stopsWhenIdle = true;
      idleIntervals = 0;
    },
    recordUse() {
      if (idleIntervals >= DORMANT_AFTER_INTERVALS) void heartbeat.renew();
      idleIntervals = 0;
    },
    async wake(timeoutMs) {
      if (isExpired()) return false;
      idleIntervals = 0;
      waking ??= awaitResponse(transport, heartbeat.renew(), timeoutMs).finally(() => {
        waking = undefined;
      });
      return waking;
    },
  };
}

/**
 * Waits for `response`, and logs in at most once to get it. Resolves with false if the remote end
 * is gone, on another host or may hang, or if the response does not follow the login in time.
 *
 * @param timeoutMs How long each ssh has to deliver the response.
 * @throws The reason why the login has failed, unless the old ssh has responded.
 */
async function awaitResponse(
  transport: Pick<Transport, 'hasLogin' | 'resume'>,
  response: Promise<void>,
  timeoutMs: number,
): Promise<boolean> {
  const oldDeadlineMs = performance.now() + timeoutMs;
  if (transport.hasLogin() && (await succeedsWithin(response, LOGIN_DELAY_MS))) return true;

  const failure = await Promise.race([response, transport.resume()]);
  if (!failure) return succeedsWithin(response, timeoutMs);
  if (failure.kind === 'gone' || failure.kind === 'other-host' || failure.hasTimedOut) return false;

  if (transport.hasLogin() && (await succeedsWithin(response, oldDeadlineMs - performance.now()))) {
    return true;
  }
  throw new Error(failure.reason);
}
