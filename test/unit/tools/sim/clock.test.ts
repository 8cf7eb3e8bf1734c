/** Tests the simulator's virtual clock. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { createVirtualClock } from '../../../../tools/sim/clock.ts';

describe('the virtual clock', () => {
  it('runs events in time order, and simultaneous events in scheduling order', async () => {
    const property = fc.property(fc.array(fc.integer({ min: 0, max: 20 })), (times) => {
      const clock = createVirtualClock();
      const happened: { at: number; order: number }[] = [];
      for (const [order, at] of times.entries()) {
        clock.at(at, () => {
          expect(clock.nowMs()).toBe(at);
          happened.push({ at, order });
        });
      }
      clock.run(20);
      const expected = times
        .map((at, order) => ({ at, order }))
        .sort((a, b) => a.at - b.at || a.order - b.order);
      expect(happened).toEqual(expected);
    });
    await fc.assert(property);
  });

  it('runs an event scheduled in the past immediately, and stops at the given time or condition', () => {
    const clock = createVirtualClock();
    const happened: string[] = [];
    clock.at(10, () => {
      clock.at(5, () => happened.push(`late at ${clock.nowMs()}`));
      clock.at(30, () => happened.push('too late'));
    });
    clock.run(20);
    expect(happened).toEqual(['late at 10']);
    expect(clock.nowMs()).toBe(20);
    clock.run(100, () => happened.length === 2);
    expect(happened).toEqual(['late at 10', 'too late']);
  });
});
