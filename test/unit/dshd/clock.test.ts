import { expect, test } from 'vitest';
import { createClock } from '../../../src/dshd/clock.ts';

test('the clock goes on during a suspension, and does not follow the one on the wall', () => {
  const times = { monotonicMs: 5000, wallMs: 1e12, uptimeMs: 90_000 };
  const pass = (ms: Partial<typeof times>): void => {
    for (const [name, value] of Object.entries(ms)) times[name as keyof typeof times] += value;
  };
  const clock = createClock({
    monotonicMs: () => times.monotonicMs,
    wallMs: () => times.wallMs,
    uptimeMs: () => times.uptimeMs,
  });
  pass({ monotonicMs: 1000, wallMs: 1000, uptimeMs: 1000 });
  expect(clock()).toBe(6000);
  // Somebody sets the wall clock.
  pass({ wallMs: -3_600_000 });
  expect(clock()).toBe(6000);
  // The machine is suspended for an hour.
  pass({ wallMs: 3_600_000, uptimeMs: 3_600_000 });
  expect(clock()).toBe(3_606_000);
  pass({ monotonicMs: 10, wallMs: 10, uptimeMs: 10 });
  expect(clock()).toBe(3_606_010);
});
