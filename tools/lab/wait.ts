/** Waits for conditions that send no event. */
import { setTimeout as sleep } from 'node:timers/promises';

export const DEADLINE_MS = 60_000;
const LOOK_AGAIN_MS = { least: 10, most: 300 } as const;

/** Waits for all of them, even if one fails: a process that is still starting cannot be ended reliably. */
export async function settleAll(works: readonly Promise<void>[]): Promise<void> {
  const results = await Promise.allSettled(works);
  for (const result of results) if (result.status === 'rejected') throw result.reason;
}

/**
 * Returns when `isSo` returns true; throws if that takes longer than `deadlineMs`. Many such questions
 * start a program. So it pauses twice as long as the last one took, and leaves the CPU to what it waits for.
 */
export async function waitUntil(
  what: string,
  isSo: () => boolean | Promise<boolean>,
  deadlineMs: number = DEADLINE_MS,
): Promise<void> {
  const end = performance.now() + deadlineMs;
  for (;;) {
    const askedMs = performance.now();
    if (await isSo()) return;
    const nowMs = performance.now();
    if (nowMs > end) throw new Error(`waited ${deadlineMs / 1000} s in vain for ${what}`);
    const pauseMs = Math.max(LOOK_AGAIN_MS.least, 2 * (nowMs - askedMs));
    await sleep(Math.min(LOOK_AGAIN_MS.most, pauseMs));
  }
}
