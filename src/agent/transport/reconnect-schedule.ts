/**
 * Decides when to log in again during an outage. The aims are to resume within seconds of the
 * network's return, and never to look like an attack to fail2ban or to sshd's own penalties.
 */
import type { LoginExit } from './login.ts';
import { TIME_SCALE } from './time-scale.ts';

/** The pacing of the logins for one transport. Times are on any one monotonic clock. */
export interface ReconnectSchedule {
  /** Returns true if a login should start now, in which case it counts as pending. */
  shouldLogIn(timeMs: number): boolean;
  /** Records that a pending login has reached the remote end, or has failed. */
  recordResult(result: 'responded' | LoginExit['kind'], timeMs: number): void;
  /** Records that the ssh that carried the transport has exited, so there is nothing to wait for. */
  recordDisconnect(timeMs: number): void;
  /** Forgets the outage, because it is over, or because there may be new credentials. */
  reset(): void;
}

/**
 * A login that gets no reply waits for TCP's retransmissions, which become ever rarer. So a second
 * one starts after this time. The first is left running, because it may merely be slow.
 */
const OVERLAP_AFTER_MS = 5000;
const PENDING_LOGINS_MAX = 2;
/** After a network error, the delay is this fraction of the outage so far, within these bounds. */
const DELAY_PER_OUTAGE = 1 / 120;
const DELAY_MS_MIN = 1000;
const DELAY_MS_MAX = 30_000;
/**
 * The delays after rejected logins: 10 s, 40 s, 160 s and then 10 minutes.
 * fail2ban's default is to ban a host after five failures in ten minutes.
 */
const BACKOFF_MS_MIN = 10_000 * TIME_SCALE;
const BACKOFF_FACTOR = 4;
const BACKOFF_MS_MAX = 600_000;

/** Creates a schedule under which the first login is due at once. */
export function createReconnectSchedule(): ReconnectSchedule {
  let pendingCount = 0;
  let outageStartMs: number | undefined;
  let nextLoginMs = -Infinity;
  let backoffEndMs = -Infinity;
  let backoffMs = BACKOFF_MS_MIN;
  return {
    shouldLogIn(timeMs) {
      if (pendingCount === PENDING_LOGINS_MAX || timeMs < Math.max(nextLoginMs, backoffEndMs)) {
        return false;
      }
      pendingCount += 1;
      outageStartMs ??= timeMs;
      nextLoginMs = timeMs + OVERLAP_AFTER_MS;
      return true;
    },
    recordResult(result, timeMs) {
      pendingCount -= 1;
      if (outageStartMs === undefined) return;
      if (result === 'rejected') {
        backoffEndMs = timeMs + backoffMs;
        backoffMs = Math.min(backoffMs * BACKOFF_FACTOR, BACKOFF_MS_MAX);
        return;
      }
      if (result === 'responded') [backoffEndMs, backoffMs] = [-Infinity, BACKOFF_MS_MIN];
      // A new connection needs time to deliver a frame before the next one replaces it.
      const minimumMs = result === 'responded' ? BACKOFF_MS_MIN : DELAY_MS_MIN;
      const delayMs = (timeMs - outageStartMs) * DELAY_PER_OUTAGE;
      nextLoginMs = timeMs + Math.min(Math.max(delayMs, minimumMs), DELAY_MS_MAX);
    },
    recordDisconnect(timeMs) {
      nextLoginMs = Math.min(nextLoginMs, timeMs + DELAY_MS_MIN);
    },
    reset() {
      outageStartMs = undefined;
      nextLoginMs = backoffEndMs = -Infinity;
      backoffMs = BACKOFF_MS_MIN;
    },
  };
}
