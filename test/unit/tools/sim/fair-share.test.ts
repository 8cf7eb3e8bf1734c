/**
 * Tests the simulator's `fair-share` suite.
 *
 * @module-tag slow
 */
import { expect, test } from 'vitest';
import { runScenario, scenarios } from '../../../../tools/sim/fair-share.ts';

test.each([
  ['fair share', 0],
  ['FIFO', 24],
] as const)("with %s, a second user's job waits for %i of 24 pending jobs", (order, count) => {
  expect(runScenario(scenarios[0]!, order, 1).jobsAhead).toBe(count);
});
