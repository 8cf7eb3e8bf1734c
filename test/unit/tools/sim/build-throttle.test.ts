/**
 * Compares a simulated build under the build throttle with one that uses a well-chosen `-j`.
 *
 * @module-tag slow
 */
import { expect, it } from 'vitest';
import { builds, countSlots, runBuild } from '../../../../tools/sim/build-throttle.ts';

it.each(builds.slice(0, 2))('$title: a throttled -j500 is within 5% of the best -j', (build) => {
  const short = { ...build, compiles: 200 };
  const best = runBuild(short, 15, Infinity, 1);
  expect(runBuild(short, 500, countSlots(short), 1)).toBeLessThanOrEqual(1.05 * best);
});
