/** A build whose compiles are held back, beside one with a good number of jobs. */
import { expect, it } from 'vitest';
import { builds, countPlaces, runBuild } from '../../../../tools/sim/build-throttle.ts';

it.each(builds.slice(0, 2))('$title: nobody needs to know the best -j', (build) => {
  const short = { ...build, compiles: 200 };
  const best = runBuild(short, 15, Infinity, 1);
  expect(runBuild(short, 500, countPlaces(short), 1)).toBeLessThanOrEqual(1.05 * best);
});
