/** Jobs that wait for GPUs by the shipped core, beside a queue that knows everything. */
import { expect, it } from 'vitest';
import { createRandom } from '../../../../tools/sim/random.ts';
import {
  drawJobs,
  type Mix,
  mixes,
  runCentralQueue,
  runDsh,
} from '../../../../tools/sim/gpu-queue.ts';

it.each(mixes)('$title: nobody waits longer than in a central queue', (mix) => {
  const jobs = drawJobs(mix, 150, createRandom(1, mix.title));
  const queue = runCentralQueue(mix, jobs, true);
  const dsh = runDsh(mix, jobs, 1);
  expect(dsh.meanWaitMs).toBeLessThanOrEqual(1.1 * queue.meanWaitMs + 100);
  expect(dsh.use).toBeGreaterThanOrEqual(0.98 * queue.use);
});

const small: Mix = { title: '', nodes: [1, 2], load: 1, kinds: [] };
const job = (atMs: number, gpus: number, durationMs: number) =>
  ({ atMs, caller: 0, gpus, durationMs }) as const;

it('the central queue serves whoever came first, or lets others overtake', () => {
  const jobs = [job(0, 1, 10), job(0, 2, 10), job(0, 2, 10), job(0, 1, 10)];
  // The third blocks the fourth until the second has ended.
  expect(runCentralQueue(small, jobs, true).meanWaitMs).toBe(5);
  expect(runCentralQueue(small, jobs, false).longestWaitMs).toBe(10);
});
