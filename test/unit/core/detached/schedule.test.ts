/** Tests which pending tasks compete for nodes. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  formatTaskId,
  isTaskFinished,
  type Job,
  type JobTask,
  listTasks,
  type Task,
} from '../../../../src/core/detached/job.ts';
import { Schedule } from '../../../../src/core/detached/schedule.ts';
import { defaultConstraints } from '../../../../src/core/wire/constraints.ts';
import { createFinder, createJob } from '../../../fixtures/fake-jobs.ts';

function createSchedule(jobs: readonly Job[], findJob = createFinder(jobs)): Schedule {
  const schedule = new Schedule(findJob);
  for (const each of listTasks(jobs)) schedule.noteChange(each);
  return schedule;
}

function plan(...jobs: Job[]) {
  const schedule = createSchedule(jobs);
  return {
    ...schedule.plan(0),
    explain: (job: Job, task: Task) => schedule.explain({ job, task }, 0),
  };
}

/** Replaces a task with one that is in another state. */
function change(
  schedule: Schedule,
  { job, task }: JobTask,
  state: Task['state'],
  fields = {},
): void {
  const [model] = createJob(task.number, [state]).tasks;
  const next = { ...model!, index: task.index, ...fields };
  job.tasks[job.tasks.indexOf(task)] = next;
  schedule.noteChange({ job, task: next });
}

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

test.each([
  ['an array', (size: number) => [createJob(1, Array(size).fill('pending'))]],
  [
    'a throttled array',
    (size: number) => [createJob(1, Array(size).fill('pending'), { concurrencyLimit: 2 })],
  ],
  ['single jobs', (size: number) => createJobs(size, () => '')],
  ['a chain', (size: number) => createJobs(size, (id) => (id > 1 ? `afterok:${id - 1}` : ''))],
  ['singletons', (size: number) => createJobs(size, () => 'singleton')],
  [
    'two paired arrays',
    (size: number) => [
      createJob(1, Array(size).fill('pending')),
      createJob(size + 2, Array(size).fill('pending'), { dependency: 'aftercorr:1' }),
    ],
  ],
  [
    'an array after an array',
    (size: number) => [
      createJob(1, Array(size).fill('pending')),
      createJob(size + 2, Array(size).fill('pending'), { dependency: 'afterok:1' }),
    ],
  ],
])('running %s of ten times the size reads ten times as many tasks', (_, create) => {
  expect(countReads(create(1000))).toBeLessThan(13 * countReads(create(100)));
});

function createJobs(count: number, getDependency: (id: number) => string): Job[] {
  return Array.from({ length: count }, (_, at) =>
    createJob(at + 1, ['pending'], { dependency: getDependency(at + 1) }),
  );
}

/** Runs all tasks, one for each plan, and returns how often the schedule has read a task. */
function countReads(plainJobs: readonly Job[]): number {
  let reads = 0;
  const get = (tasks: Task[], key: string | symbol): unknown => {
    reads += 1;
    return Reflect.get(tasks, key);
  };
  const jobs = plainJobs.map((job) => ({ ...job, tasks: new Proxy(job.tasks, { get }) }));
  const schedule = createSchedule(jobs);
  while (!schedule.isEmpty) {
    const { job, task } = schedule.plan(0).candidates[0]!;
    const finished = { ...task, state: 'succeeded' } as const;
    job.tasks[task.index ?? 0] = finished;
    schedule.noteChange({ job, task: finished });
  }
  return reads;
}

const states = ['pending', 'running', 'succeeded', 'failed'] as const;
const kinds = ['after', 'afterany', 'afterok', 'afternotok', 'aftercorr', 'singleton'] as const;

const jobShape = fc.record({
  size: fc.integer({ min: 1, max: 3 }),
  conditions: fc.array(fc.tuple(fc.constantFrom(...kinds), fc.nat()), { maxLength: 2 }),
  separator: fc.constantFrom(',', '?'),
  name: fc.constantFrom('a', 'b'),
  concurrencyLimit: fc.nat(2),
  beginMs: fc.nat(10),
});
const step = fc.record({
  target: fc.nat(),
  state: fc.constantFrom(...states),
  isHeld: fc.nat(5).map((value) => value === 0),
  plans: fc.boolean(),
});

test('after any changes, the candidates are those that a reading of the whole queue finds', async () => {
  const property = fc.property(
    fc.array(jobShape, { minLength: 1, maxLength: 8 }),
    fc.array(step, { maxLength: 60, size: 'max' }),
    (shapes, steps) => {
      const jobs = shapes.map(({ size, conditions, separator, ...fields }, at) => {
        const texts = (at > 0 ? conditions : []).map(([kind, other]) =>
          kind === 'singleton' ? kind : `${kind}:${10 * (1 + (other % at))}`,
        );
        const dependency = texts.join(separator);
        return createJob(10 * (at + 1), Array(size).fill('pending'), { ...fields, dependency });
      });
      const schedule = createSchedule(jobs);
      for (const [nowMs, { target, state, isHeld, plans }] of steps.entries()) {
        const tasks = listTasks(jobs);
        change(schedule, tasks[target % tasks.length]!, state, { isHeld });
        if (!plans) continue;
        expect(schedule.plan(nowMs).candidates.map(formatTaskId)).toEqual(
          listStartable(jobs, nowMs).map(formatTaskId),
        );
      }
    },
  );
  await fc.assert(property, { numRuns: 300 });
});

/** A model of the rules in the manual, for queues that are shorter than the limits on candidates. */
function listStartable(jobs: readonly Job[], nowMs: number): JobTask[] {
  function holds(condition: string, job: Job, { index }: Task): boolean {
    const [kind, id] = condition.split(':');
    if (kind === 'singleton') {
      return jobs.every(
        (each) => each.id >= job.id || each.name !== job.name || each.tasks.every(isTaskFinished),
      );
    }
    const { tasks } = jobs.find((each) => each.id === Number(id))!;
    const partner = tasks.find((each) => index !== undefined && each.index === index);
    const awaited = kind === 'aftercorr' && partner ? [partner] : tasks;
    if (kind === 'after') return awaited.every(({ state }) => state !== 'pending');
    if (!awaited.every(isTaskFinished)) return false;
    const hasFailed = awaited.some(({ state }) => state === 'failed');
    return kind === 'afterany' || hasFailed === (kind === 'afternotok');
  }

  return jobs.flatMap((job) => {
    const conditions = job.dependency.split(/[,?]/).filter(Boolean);
    const quantifier = job.dependency.includes('?') ? 'some' : 'every';
    const running = job.tasks.filter(({ state }) => state === 'running').length;
    return job.tasks
      .filter((task) => task.state === 'pending' && !task.isHeld && job.beginMs! <= nowMs)
      .filter((task) => conditions[quantifier]((condition) => holds(condition, job, task)))
      .slice(0, job.concurrencyLimit ? Math.max(0, job.concurrencyLimit - running) : undefined)
      .map((task) => ({ job, task }));
  });
}
