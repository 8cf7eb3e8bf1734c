/**
 * Compares GPU queueing in the real core with an ideal central queue.
 *
 * @module-tag slow
 */
import { expect, it } from 'vitest';
import { createRandom } from '../../../../tools/sim/random.ts';
import {
  drawJobs,
  type Mix,
  mixes,
  runCentralQueue,
  runDsh,
} from '../../../../tools/sim/gpu-queue.ts';

it.each(mixes)('$title: mean wait and utilization are on a par with a central queue', (mix) => {
  const jobs = drawJobs(mix, 150, createRandom(1, mix.title));
  const queue = runCentralQueue(mix, jobs, true);
  const dsh = runDsh(mix, jobs, 1);
  expect(dsh.meanWaitMs).toBeLessThanOrEqual(1.1 * queue.meanWaitMs + 100);
  expect(dsh.utilization).toBeGreaterThanOrEqual(0.98 * queue.utilization);
});

const small: Mix = { title: '', nodes: [1, 2], load: 1, kinds: [] };
const job = (atMs: number, gpus: number, durationMs: number) =>
  ({ atMs, submittingNode: 0, gpus, durationMs }) as const;

it('the central queue is strictly FIFO unless overtaking is allowed', () => {
  const jobs = [job(0, 1, 10), job(0, 2, 10), job(0, 2, 10), job(0, 1, 10)];
  // The third job blocks the fourth until the second has finished.
  expect(runCentralQueue(small, jobs, true).meanWaitMs).toBe(5);
  expect(runCentralQueue(small, jobs, false).longestWaitMs).toBe(10);
});
