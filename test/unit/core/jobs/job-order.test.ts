/** Tests the order of the job list, and the queue positions. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { orderJobs } from '../../../../src/core/jobs/job-order.ts';
import type { JobReport } from '../../../../src/core/wire/control-report.ts';
import { fakeJobReport } from '../../../fixtures/fake-reports.ts';

const job = (id: string, fields: Partial<JobReport> = {}) =>
  fakeJobReport(0, { id, state: 'pending', ...fields });
const order = (...jobs: JobReport[]) =>
  orderJobs(jobs)
    .map(({ id, position = '-' }) => `${id}:${position}`)
    .join(' ');

test('lists running jobs, the GPU queue, the CPU queue, blocked jobs and finished jobs', () => {
  expect(
    order(
      job('1', { state: 'failed', finishedSecondsAgo: 2 }),
      job('2', { state: 'succeeded', finishedSecondsAgo: 1 }),
      job('3', { isBlocked: true }),
      job('4'),
      job('5', { gpus: 1 }),
      job('6', { state: 'running', position: 1 }),
    ),
  ).toBe('6:- 5:1 4:1 3:- 2:- 1:-');
});

test('orders the jobs that were handed over by their numbers on each node', () => {
  const ages = { 'f9:10': 31, 'f9:2_10': 30, 'f9:2_9': 29, 'gpu_1:1': 10, '1': 20 };
  const jobs = Object.entries(ages).map(([id, age]) => job(id, { placedSecondsAgo: age }));
  expect(order(...jobs)).toBe('f9:2_9:1 f9:2_10:2 f9:10:3 1:4 gpu_1:1:5');
});

test('the user who holds least goes next, and age breaks ties', () => {
  const bob = { user: 'bob', placedSecondsAgo: 1 };
  expect(
    order(job('1', { state: 'running' }), job('2'), job('3'), job('8', bob), job('9', bob)),
  ).toBe('1:- 8:1 2:2 9:3 3:4');
});

test("an array delays its user's later jobs by all its tasks, but other users' jobs by one", () => {
  const bob = { user: 'bob', placedSecondsAgo: 1 };
  expect(order(job('1_[1-100]', { taskCount: 100 }), job('2'), job('8', bob), job('9', bob))).toBe(
    '1_[1-100]:1 8:2 9:4 2:103',
  );
});

test("a user's detached jobs compare by ID, and foreground jobs by age", () => {
  expect(
    order(
      job('9_10', { placedSecondsAgo: 3 }),
      job('10'),
      job('9_2'),
      job('f70', { placedSecondsAgo: 5 }),
    ),
  ).toBe('f70:1 9_2:2 9_10:3 10:4');
});

test('is idempotent', async () => {
  const fields = fc.record({
    user: fc.constantFrom('ada', 'bob'),
    state: fc.constantFrom('pending', 'running', 'failed'),
    gpus: fc.nat(2),
    placedSecondsAgo: fc.nat(3),
  });
  await fc.assert(
    fc.property(fc.array(fields), (all) => {
      const ordered = orderJobs(all.map((each, index) => job(String(index), each)));
      expect(orderJobs(ordered)).toEqual(ordered);
    }),
  );
});
