/** Tests the scheduling rules: dependencies, state transitions and time limits. */
import { expect, test } from 'vitest';
import type { JobState } from '../../../src/system/detached-jobs.ts';
import type { Job, Run, State } from '../../../src/slurm/job.ts';
import {
  findDueAction,
  createPendingReasonLookup,
  nextRunState,
} from '../../../src/slurm/scheduling-rules.ts';
import { toSpoolContents } from '../../../src/slurm/spool.ts';

function createJob(id: number, states: readonly State[], overrides: Partial<Job> = {}): Job {
  const runs = states.map((state, position) => ({ position, state, restarts: 0 }));
  const indices = runs.map(({ position }) => position);
  const array = states.length > 1 ? { indices, concurrencyLimit: 0 } : undefined;
  return { id, name: 'a', dependency: '', beginMs: 0, runs, array, ...overrides } as Job;
}

const [later, never] = ['Dependency', 'DependencyNeverSatisfied'];

test.each([
  ['afterok:1', undefined],
  ['afterok:1:2', later],
  ['after:2', undefined],
  ['afternotok:1', never],
  ['afterok:3', never],
  ['afterok:3_0', undefined],
  ['afterok:5', never],
  ['aftercorr:3', undefined],
  ['afterany:3', undefined],
  ['afterok:3?afterok:2', later],
  ['afterok:3,afterok:2', never],
  ['singleton', later],
])('--dependency=%s: %s', (dependency, pendingReason) => {
  const job = createJob(6, ['PENDING', 'PENDING'], { dependency });
  const all = [
    createJob(1, ['COMPLETED']),
    createJob(2, ['RUNNING']),
    createJob(3, ['COMPLETED', 'FAILED']),
    job,
  ];
  expect(createPendingReasonLookup(job, toSpoolContents(all), 0)(job.runs[0]!)).toBe(pendingReason);
});

test.each<[JobState, Partial<Job & Run>, State]>([
  [{ kind: 'exited', status: 0 }, {}, 'COMPLETED'],
  [{ kind: 'exited', status: 0 }, { termination: { state: 'TIMEOUT', sinceMs: 0 } }, 'TIMEOUT'],
  [{ kind: 'exited', status: 123 }, {}, 'FAILED'],
  [{ kind: 'lost', status: 123 }, {}, 'NODE_FAIL'],
  [{ kind: 'unknown' }, { isRequeuedIfLost: true }, 'PENDING'],
  [{ kind: 'unknown' }, { isRequeuedIfLost: true, restarts: 5 }, 'NODE_FAIL'],
])('after %j with %j, a run is %s', (state, overrides, expected) => {
  const job = createJob(1, ['PENDING'], overrides);
  const observed = { state, node: 'h2', startedMs: 0, isDismissed: false };
  expect(nextRunState({ job, run: { ...job.runs[0]!, ...overrides } }, observed, 1).state).toBe(
    expected,
  );
});

test.each<[number, Partial<Run>, string | undefined]>([
  [509, {}, undefined],
  [510, {}, 'warn'],
  [599, { isWarned: true }, undefined],
  [600, { isWarned: true }, 'time-out'],
  [629, { termination: { state: 'TIMEOUT', sinceMs: 600_000 } }, undefined],
  [631, { termination: { state: 'TIMEOUT', sinceMs: 600_000 } }, 'kill'],
])('%i s into a 600 s limit, with %j, the due action is %s', (seconds, overrides, due) => {
  const warning = { signal: 'SIGUSR2', target: 'steps', seconds: 90 } as const;
  const job = createJob(1, ['RUNNING'], { limitSeconds: 600, warning });
  expect(
    findDueAction({ job, run: { ...job.runs[0]!, startedMs: 0, ...overrides } }, seconds * 1000),
  ).toBe(due);
});
