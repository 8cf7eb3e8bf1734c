/** Tests how names and IDs select jobs, in dshctl's arguments and in `dsh --after`. */
import { describe, expect, test } from 'vitest';
import { toDependency } from '../../../../src/core/detached/after-option.ts';
import { describeAmbiguity, findNamedJobs } from '../../../../src/core/detached/job-names.ts';
import { findTasks, formatId, type Job } from '../../../../src/core/detached/job.ts';
import { createFinder, createJob } from '../../../fixtures/fake-jobs.ts';

/** Returns the copy of a job on h2, whose clock is far behind. */
function createCopy(id: number, name: string, submittedMs: number): Job {
  const source = { node: 'h2', submittedMs } as Job['source'];
  return createJob(id, ['running'], { name, source, submittedMs: 0 });
}

const jobs = [
  createJob(1, ['running'], { name: 'train', submittedMs: 10 }),
  createJob(2, ['succeeded'], { name: 'prep', submittedMs: 20 }),
  createJob(3, ['failed'], { name: 'train', submittedMs: 30 }),
  createJob(4, ['pending'], { name: '2', submittedMs: 40 }),
  createJob(5, ['pending'], { name: '2024', submittedMs: 50 }),
  createJob(6, ['pending'], { name: 'lr:0.1,seed:3', submittedMs: 55 }),
  createCopy(7, 'train', 25),
  createCopy(8, 'eval', 60),
];

test.each([
  ['train', '3 h2:7 1'],
  ['eval', 'h2:8'],
  ['trai', ''],
])('the name %s selects "%s", newest first', (name, ids) => {
  expect(findNamedJobs(jobs, name).map(formatId).join(' ')).toBe(ids);
});

test('the candidates of an ambiguous name start with the unfinished ones', () => {
  expect(describeAmbiguity('train', findNamedJobs(jobs, 'train'))).toBe(
    '3 jobs are named train: h2:7 (running), 1 (running), 3 (finished); use an ID',
  );
});

describe('--after', () => {
  function convert(after: string, node: string): string {
    const result = toDependency(after, { node, isLocal: node === 'h1', jobs });
    return result.ok ? result.value : result.reason;
  }

  test.each([
    ['1', 'h1', 'afterok:1'],
    ['prep,1_3', 'h1', 'afterok:2,afterok:1_3'],
    ['afterany:prep:1?singleton', 'h1', 'afterany:2:1?singleton'],
    ['h1:3,h1:prep', 'h1', 'afterok:3,afterok:2'],
    ['2', 'h1', 'afterok:2'],
    ['2024', 'h1', 'afterok:5'],
    ['afterany:lr:0.1,seed:3', 'h1', 'afterany:6'],
    ['99', 'h1', 'afterok:99'],
    ['eval', 'h2', 'afterok:8'],
    ['afterany:h2:train', 'h2', 'afterany:7'],
    ['h2:1,7', 'h2', 'afterok:1,afterok:7'],
  ])('%s on %s means %s', (after, node, dependency) => {
    expect(convert(after, node)).toBe(dependency);
  });

  test.each([
    ['train', 'h1', '3 jobs are named train'],
    ['eval', 'h1', 'job h2:8 was not submitted to h1'],
    ['prep', 'h2', 'job 2 was not submitted to h2'],
    ['1', 'h2', 'job 1 was not submitted to h2'],
    ['h2:7', 'h1', 'you have no job h2:7 on h1'],
    ['afteroak:1', 'h1', 'you have no job afteroak:1 on h1'],
    ['afterok:', 'h1', 'you have no job'],
  ])('%s on %s is refused: %s', (after, node, reason) => {
    expect(convert(after, node)).toContain(`--after: ${reason}`);
  });
});

test('a shortened list of pending tasks selects all of them', () => {
  const states = ['running', 'pending', 'succeeded', 'pending', 'running', 'pending'] as const;
  const findJob = createFinder([createJob(1, [...states])]);
  const select = (id: string) => findTasks(id, findJob).map(({ task }) => task.index);
  expect(select('1_[1,...%2]')).toEqual([1, 3, 5]);
  expect(select('1_[1,3%2]')).toEqual([1, 3]);
});
