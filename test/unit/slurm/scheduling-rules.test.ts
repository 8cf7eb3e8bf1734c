import { expect, test } from 'vitest';
import type { JobState } from '../../../src/system/detached-jobs.ts';
import type { Job, Run, State } from '../../../src/slurm/job.ts';
import { findDue, findObstacles, followRun } from '../../../src/slurm/scheduling-rules.ts';
import { toQueue } from '../../../src/slurm/spool.ts';

function jobOf(id: number, states: readonly State[], more: Partial<Job> = {}): Job {
  const runs = states.map((state, at) => ({ at, state, restarts: 0 }));
  const array = states.length > 1 ? { indices: runs.map(({ at }) => at), most: 0 } : undefined;
  return { id, name: 'a', dependency: '', beginMs: 0, runs, array, ...more } as Job;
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
])('--dependency=%s: %s', (dependency, obstacle) => {
  const job = jobOf(6, ['PENDING', 'PENDING'], { dependency });
  const all = [
    jobOf(1, ['COMPLETED']),
    jobOf(2, ['RUNNING']),
    jobOf(3, ['COMPLETED', 'FAILED']),
    job,
  ];
  expect(findObstacles(job, toQueue(all), 0)(job.runs[0]!)).toBe(obstacle);
});

test.each<[JobState, Partial<Job & Run>, State]>([
  [{ kind: 'exited', status: 0 }, {}, 'COMPLETED'],
  [{ kind: 'exited', status: 0 }, { ending: { state: 'TIMEOUT', sinceMs: 0 } }, 'TIMEOUT'],
  [{ kind: 'exited', status: 123 }, {}, 'FAILED'],
  [{ kind: 'lost', status: 123 }, {}, 'NODE_FAIL'],
  [{ kind: 'unknown' }, { isRequeuedIfLost: true }, 'PENDING'],
  [{ kind: 'unknown' }, { isRequeuedIfLost: true, restarts: 5 }, 'NODE_FAIL'],
])('after %j with %j, a run is %s', (state, more, expected) => {
  const job = jobOf(1, ['PENDING'], more);
  const seen = { state, node: 'h2', startedMs: 0, isDismissed: false };
  expect(followRun({ job, run: { ...job.runs[0]!, ...more } }, seen, 1).state).toBe(expected);
});

test.each<[number, Partial<Run>, string | undefined]>([
  [509, {}, undefined],
  [510, {}, 'warn'],
  [599, { isWarned: true }, undefined],
  [600, { isWarned: true }, 'time-out'],
  [629, { ending: { state: 'TIMEOUT', sinceMs: 600_000 } }, undefined],
  [631, { ending: { state: 'TIMEOUT', sinceMs: 600_000 } }, 'kill'],
])('at %i of 600 s, with %j: %s', (seconds, more, due) => {
  const warning = { signal: 'SIGUSR2', target: 'steps', seconds: 90 } as const;
  const job = jobOf(1, ['RUNNING'], { limitSeconds: 600, warning });
  expect(findDue({ job, run: { ...job.runs[0]!, startedMs: 0, ...more } }, seconds * 1000)).toBe(
    due,
  );
});
