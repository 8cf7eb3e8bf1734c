/** Tests the daemon's suspend-aware monotonic clock. */
import { expect, test } from 'vitest';
import { createClock } from '../../../src/dshd/clock.ts';

test('the clock advances during suspend, and ignores steps of the wall clock', () => {
  const times = { monotonicMs: 5000, wallMs: 1e12, uptimeMs: 90_000 };
  const advance = (ms: Partial<typeof times>): void => {
    for (const [name, value] of Object.entries(ms)) times[name as keyof typeof times] += value;
  };
  const clock = createClock({
    readMonotonicMs: () => times.monotonicMs,
    readWallMs: () => times.wallMs,
    readUptimeMs: () => times.uptimeMs,
  });
  advance({ monotonicMs: 1000, wallMs: 1000, uptimeMs: 1000 });
  expect(clock()).toBe(6000);
  // The wall clock is set back by an hour.
  advance({ wallMs: -3_600_000 });
  expect(clock()).toBe(6000);
  // The system is suspended for an hour.
  advance({ wallMs: 3_600_000, uptimeMs: 3_600_000 });
  expect(clock()).toBe(3_606_000);
  advance({ monotonicMs: 10, wallMs: 10, uptimeMs: 10 });
  expect(clock()).toBe(3_606_010);
});
