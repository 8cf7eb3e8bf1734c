/**
 * Decides when to log in again during an outage. The aims are to resume within seconds of the
 * network's return, and never to look like an attack to fail2ban or to sshd's own penalties.
 */
import type { LoginExit } from './login.ts';
import { TIME_SCALE } from './time-scale.ts';

/**
 * The time after which a second login starts, because one that gets no reply waits for TCP's
 * retransmissions, which become ever rarer. The first is left running, because it may merely be
 * slow.
 */
const OVERLAP_AFTER_MS = 5000;
const PENDING_LOGINS_MAX = 2;
/**
 * The delay after a network error, as a fraction of the outage so far. The bounds below limit it.
 */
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

/**
 * The pacing of the logins for one transport. The first is due at once. Times are on any one
 * monotonic clock.
 */
export class ReconnectSchedule {
  #pendingCount = 0;
  #outageStartMs: number | undefined;
  #nextLoginMs = -Infinity;
  #backoffEndMs = -Infinity;
  #backoffMs = BACKOFF_MS_MIN;

  /** Returns true if a login should start now. */
  isLoginDue(timeMs: number): boolean {
    if (this.#pendingCount === PENDING_LOGINS_MAX) return false;
    return timeMs >= Math.max(this.#nextLoginMs, this.#backoffEndMs);
  }

  /** Records that a login has started, and is now pending. */
  recordStart(timeMs: number): void {
    this.#pendingCount += 1;
    this.#outageStartMs ??= timeMs;
    this.#nextLoginMs = timeMs + OVERLAP_AFTER_MS;
  }

  /** Records that a pending login has reached the remote end, or has failed. */
  recordResult(result: 'responded' | LoginExit['kind'], timeMs: number): void {
    this.#pendingCount -= 1;
    if (this.#outageStartMs === undefined) return;

    if (result === 'rejected') {
      this.#backoffEndMs = timeMs + this.#backoffMs;
      this.#backoffMs = Math.min(this.#backoffMs * BACKOFF_FACTOR, BACKOFF_MS_MAX);
      return;
    }
    if (result === 'responded') this.#resetBackoff();

    // A new connection needs time to deliver a frame before the next one replaces it.
    const minimumMs = result === 'responded' ? BACKOFF_MS_MIN : DELAY_MS_MIN;
    const delayMs = (timeMs - this.#outageStartMs) * DELAY_PER_OUTAGE;
    this.#nextLoginMs = timeMs + Math.min(Math.max(delayMs, minimumMs), DELAY_MS_MAX);
  }

  /** Records that the ssh that carried the transport has exited, so there is nothing to wait for. */
  recordDisconnect(timeMs: number): void {
    this.#nextLoginMs = Math.min(this.#nextLoginMs, timeMs + DELAY_MS_MIN);
  }

  /** Forgets the outage, because it is over, or because there may be new credentials. */
  reset(): void {
    this.#outageStartMs = undefined;
    this.#nextLoginMs = -Infinity;
    this.#resetBackoff();
  }

  #resetBackoff(): void {
    this.#backoffEndMs = -Infinity;
    this.#backoffMs = BACKOFF_MS_MIN;
  }
}
