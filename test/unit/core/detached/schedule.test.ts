/** Tests which pending tasks compete for nodes. */
import { expect, test } from 'vitest';
import { formatTaskId, isTaskFinished, type Job } from '../../../../src/core/detached/job.ts';
import { planSchedule } from '../../../../src/core/detached/schedule.ts';
import { defaultConstraints } from '../../../../src/core/wire/constraints.ts';
import { createFinder, createJob } from '../../../fixtures/fake-jobs.ts';

const plan = (...jobs: Job[]) =>
  planSchedule(
    jobs.filter(({ tasks }) => !tasks.every(isTaskFinished)),
    createFinder(jobs),
    0,
  );

test.each([
  ['afterok:1', 'candidate'],
  ['afterok:1:2', 'dependency'],
  ['after:2', 'candidate'],
  ['afternotok:1', 'unsatisfiable'],
  ['afterok:3', 'unsatisfiable'],
  ['afterok:3_0', 'candidate'],
  ['afterok:5', 'unsatisfiable'],
  ['aftercorr:3', 'candidate'],
  ['afterany:3', 'candidate'],
  ['afterok:3?afterok:2', 'dependency'],
  ['afterok:3,afterok:2', 'unsatisfiable'],
  ['singleton', 'dependency'],
])('with the dependency %s: %s', (dependency, expected) => {
  const job = createJob(6, ['pending', 'pending'], { dependency });
  const { candidates, explain } = plan(
    createJob(1, ['succeeded']),
    createJob(2, ['running']),
    createJob(3, ['succeeded', 'failed']),
    job,
  );
  expect(candidates.length > 0 ? 'candidate' : explain(job, job.tasks[0]!).kind).toBe(expected);
});

test('a long array delays later jobs of its class, but not those of another class', () => {
  const { candidates } = plan(
    createJob(1, Array(10_000).fill('pending')),
    createJob(20_000, ['pending']),
    createJob(20_001, ['pending'], { constraints: { ...defaultConstraints, only: ['h3'] } }),
  );
  expect(candidates.map(formatTaskId)).toEqual([
    ...Array.from({ length: 32 }, (_, index) => `1_${index}`),
    '20001',
  ]);
});

test('a concurrency limit counts running tasks, also behind a task that was rerun', () => {
  const job = createJob(1, ['pending', 'pending', 'running'], { concurrencyLimit: 2 });
  const { candidates, explain } = plan(job);
  expect(candidates.map(formatTaskId)).toEqual(['1_0']);
  expect(explain(job, job.tasks[1]!).kind).toBe('array-limit');
});
