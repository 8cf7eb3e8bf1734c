/** Tests the state machine of a task. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Task } from '../../../../src/core/detached/job.ts';
import {
  applyChange,
  checkTimeLimit,
  finishAttempt,
  requestTermination,
} from '../../../../src/core/detached/transitions.ts';
import type { AttemptResult } from '../../../../src/core/wire/job-service.ts';
import { createJob } from '../../../fixtures/fake-jobs.ts';

const results: AttemptResult[] = [
  { kind: 'exited', status: 0 },
  { kind: 'exited', status: 123 },
  { kind: 'exited', status: 125 },
  { kind: 'killed', status: 137 },
  { kind: 'lost', status: 123 },
  { kind: 'unknown', status: 123 },
  { kind: 'not-started', status: 125 },
];

test('a task runs again only after a loss, and exactly as often as its retries allow', async () => {
  await fc.assert(
    fc.property(
      fc.nat(3),
      fc.iterator(fc.constantFrom(...results), { minLength: Infinity }),
      (retries, stream) => {
        const job = createJob(1, ['pending'], { retries });
        let task = job.tasks[0]!;
        while (task.state === 'pending') {
          const result: AttemptResult = stream.next().value!;
          const node = result.kind === 'not-started' ? undefined : 'h2';
          task = finishAttempt({ job, task: { ...task, node } }, result, 0, 1);
        }
        for (const { result } of task.earlierAttempts) expect(result!.kind).toMatch(/lost|unknown/);
        expect(task.earlierAttempts.length).toBeLessThanOrEqual(retries);
        if (/lost|unknown/.test(task.result!.kind)) {
          expect(task.earlierAttempts).toHaveLength(retries);
        }
      },
    ),
  );
});

test.each(results)(
  'a canceled task stays canceled after it requeues itself and ends as %j',
  (result) => {
    const job = createJob(1, ['running'], { retries: 5 });
    const canceled = applyChange({ job, task: job.tasks[0]! }, 'cancel', 0)!;
    const task = applyChange({ job, task: canceled }, 'requeue', 1)!;
    expect(finishAttempt({ job, task }, result, 2, 1).state).toBe('canceled');
  },
);

test('a task that exits with 0 after its time limit has failed', () => {
  const job = createJob(1, ['running']);
  const task = requestTermination(job.tasks[0]!, 'timeout');
  expect(finishAttempt({ job, task }, results[0]!, 1, 1).state).toBe('failed');
});

test.each<[number, Partial<Task>, string | undefined]>([
  [509, {}, undefined],
  [510, {}, 'warn'],
  [599, { isWarned: true }, undefined],
  [600, { isWarned: true }, 'timeout'],
  [629, { termination: { cause: 'timeout', signal: 0 } }, undefined],
])('%i s into a 600 s limit, with %j, the due action is %s', (seconds, overrides, due) => {
  const warning = { signal: 12, target: 'steps', seconds: 90 } as const;
  const job = createJob(1, ['running'], { batch: { limitSeconds: 600, warning, options: {} } });
  const task = { ...job.tasks[0]!, startedMs: 0, ...overrides };
  expect(checkTimeLimit({ job, task }, seconds * 1000)).toBe(due);
});

test.for([
  [{}, 'pending'],
  [{ isFinal: true }, 'failed'],
] as const)('a failed start with %o leaves its task %s', ([fields, state]) => {
  const job = createJob(1, ['pending']);
  const result = { kind: 'not-started', status: 125, ...fields } as const;
  expect(finishAttempt({ job, task: job.tasks[0]! }, result, 0, 1000).state).toBe(state);
});
