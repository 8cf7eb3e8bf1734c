/** Reduces the memory footprint of long-running processes that retain little data. */
import { setFlagsFromString } from 'node:v8';

/**
 * Keeps V8's semi-space for short-lived objects at its initial size, because by default it grows
 * with the allocation rate. After 45 s at 1,000 placements per second, a daemon's resident memory
 * is 100 MiB instead of 148 MiB, for a fifth more CPU time. At 100 per second, it is 92 MiB instead
 * of 99 MiB (VmRSS of two daemons side by side, Node.js 26.15). --max-semi-space-size would be
 * clearer, but works only if it is set before Node.js starts.
 */
export function keepHeapSmall(): void {
  setFlagsFromString('--semi-space-growth-factor=1');
}
