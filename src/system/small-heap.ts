/** For daemons, which live long and keep little. */
import { setFlagsFromString } from 'node:v8';

/**
 * Keeps V8's space for short-lived objects at its initial 1 MiB. Otherwise it grows to 16 MiB and
 * more. With a hundred jobs a second, a daemon then needs 94 MiB after a minute instead of 61 (`npm
 * run bench -- endurance`, Node 20, 2026). --max-semi-space-size would be clearer, but works only
 * when set before node starts.
 */
export function keepHeapSmall(): void {
  setFlagsFromString('--semi-space-growth-factor=1');
}
