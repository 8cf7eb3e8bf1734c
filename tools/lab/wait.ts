/** Helpers that wait for a group of promises, or poll for a condition that raises no event. */
import { setTimeout as sleep } from 'node:timers/promises';

/** The default time limit for a wait. */
export const TIMEOUT_MS = 60_000;
const POLL_INTERVAL_MS = { min: 10, max: 300 } as const;

/**
 * Waits until all promises have settled, and then throws the first rejection, if any. `Promise.all`
 * would reject at once, so the cleanup after a failure could miss processes that are still
 * starting.
 */
export async function settleAll(promises: readonly Promise<void>[]): Promise<void> {
  const results = await Promise.allSettled(promises);
  for (const result of results) {
    if (result.status === 'rejected') throw result.reason;
  }
}

/**
 * Polls until `condition` returns true.
 *
 * Checking a condition often starts a program. To leave CPU time for the awaited work, the pause
 * after each poll is twice as long as the poll took, within the bounds of `POLL_INTERVAL_MS`.
 *
 * @param description Completes the error message "timed out waiting for ...".
 * @throws If `timeoutMs` elapses first.
 */
export async function waitUntil(
  description: string,
  condition: () => boolean | Promise<boolean>,
  timeoutMs: number = TIMEOUT_MS,
): Promise<void> {
  const expiryMs = performance.now() + timeoutMs;
  for (;;) {
    const pollStartMs = performance.now();
    if (await condition()) return;
    const nowMs = performance.now();
    if (nowMs > expiryMs) {
      throw new Error(`timed out after ${timeoutMs / 1000} s waiting for ${description}`);
    }
    const pauseMs = Math.max(POLL_INTERVAL_MS.min, 2 * (nowMs - pollStartMs));
    await sleep(Math.min(POLL_INTERVAL_MS.max, pauseMs));
  }
}
