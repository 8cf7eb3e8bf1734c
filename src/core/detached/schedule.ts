/**
 * Decides which pending tasks compete for nodes. Tasks with the same constraints form a _class_, and
 * start in order. So only the oldest of each class, the _candidates_, need a request in dshd's queue.
 */
import { createDependencyCheck } from './dependencies.ts';
import type { Job, JobFinder, JobTask, PendingReason, Task } from './job.ts';

/** The result of `planSchedule`. */
export interface Schedule {
  /** The tasks that compete for nodes, oldest first. */
  readonly candidates: readonly JobTask[];
  /** The tasks that must finish because their dependency cannot be satisfied. */
  readonly unsatisfiable: readonly JobTask[];
  /** Returns why a pending task is not a candidate. */
  explain(job: Job, task: Task): PendingReason;
}

const CANDIDATES_PER_CLASS = 32;
/** The number of candidates beyond which each further class gets only one. */
const CANDIDATES_MAX = 512;

/**
 * Selects the tasks to start next.
 *
 * @param jobs The unfinished jobs, oldest first.
 * @param sandbox The sandbox in which they would start, as in `Job`.
 */
export function planSchedule(
  jobs: readonly Job[],
  findJob: JobFinder,
  nowMs: number,
  sandbox?: string,
): Schedule {
  const findBlocker = createBlockerLookup(jobs, findJob, nowMs, sandbox);
  const candidates: JobTask[] = [];
  const unsatisfiable: JobTask[] = [];
  const classSizes = new Map<string, number>();
  const throttled = new Set<Job>();
  for (const job of jobs) {
    const classSize = classSizes.get(getClassKey(job)) ?? 0;
    const classSizeMax = candidates.length < CANDIDATES_MAX ? CANDIDATES_PER_CLASS : 1;
    const plan = planJob(job, classSizeMax - classSize, findBlocker);
    candidates.push(...plan.candidates);
    unsatisfiable.push(...plan.unsatisfiable);
    classSizes.set(getClassKey(job), classSize + plan.candidates.length);
    if (plan.isThrottled) throttled.add(job);
  }

  const explain = (job: Job, task: Task): PendingReason => {
    const blocker = findBlocker(job, task);
    if (blocker) return blocker;
    return throttled.has(job)
      ? { kind: 'array-limit', text: `limited to ${job.concurrencyLimit} at a time` }
      : { kind: 'priority', text: 'waiting for earlier jobs' };
  };
  return { candidates, unsatisfiable, explain };
}

/** Returns why a task could not start even on an idle cluster, or undefined. */
type BlockerLookup = (job: Job, task: Task) => PendingReason | undefined;

function createBlockerLookup(
  jobs: readonly Job[],
  findJob: JobFinder,
  nowMs: number,
  sandbox?: string,
): BlockerLookup {
  const checkDependency = createDependencyCheck(jobs, findJob);
  return (job: Job, task: Task): PendingReason | undefined => {
    if (task.isHeld) return { kind: 'held', text: 'held' };
    if (job.sandbox !== sandbox) {
      return { kind: 'held', text: 'submitted from another sandbox; run dshctl jobs there' };
    }
    if ((job.beginMs ?? 0) > nowMs) return { kind: 'begin', text: 'waiting for its begin time' };
    if (task.retry && task.retry.atMs > nowMs) {
      return { kind: 'error', text: `will retry: ${task.retry.cause.message}` };
    }
    const satisfaction = checkDependency(job, task);
    if (satisfaction === 'yes') return undefined;
    if (satisfaction === 'never') {
      return {
        kind: 'unsatisfiable',
        text: `the dependency ${job.dependency} cannot be satisfied`,
      };
    }
    // The most common dependency, a single `afterok:17`, reads as `job 17`.
    const awaited = job.dependency.replace(/^afterok:(?=\w+$)/, 'job ');
    return { kind: 'dependency', text: `waiting for ${awaited}` };
  };
}

interface JobPlan extends Pick<Schedule, 'candidates' | 'unsatisfiable'> {
  /** Whether the job has reached its concurrency limit. */
  readonly isThrottled: boolean;
}

/** Plans the pending tasks of one job. A task that has a supervisor stays a candidate in any case. */
function planJob(job: Job, candidatesMax: number, findBlocker: BlockerLookup): JobPlan {
  const candidates: JobTask[] = [];
  const unsatisfiable: JobTask[] = [];
  let slots = countFreeSlots(job);
  let failing = 0;
  for (const task of job.tasks) {
    if (task.state !== 'pending') continue;
    if (task.supervisor) {
      candidates.push({ job, task });
      continue;
    }

    const blocker = findBlocker(job, task);
    if (blocker?.kind === 'unsatisfiable' && job.ifUnsatisfiable !== 'pending') {
      unsatisfiable.push({ job, task });
    }
    // While some tasks of an array cannot start, the others would most likely fail too.
    if (blocker?.kind === 'error') failing += 1;
    const hasRoom =
      slots > 0 && candidates.length < candidatesMax && failing < CANDIDATES_PER_CLASS;
    if (blocker || !hasRoom) continue;
    candidates.push({ job, task });
    slots -= 1;
  }
  return { candidates, unsatisfiable, isThrottled: slots <= 0 };
}

function countFreeSlots({ concurrencyLimit, tasks }: Job): number {
  if (concurrencyLimit === 0) return Infinity;
  return concurrencyLimit - tasks.filter(({ supervisor }) => supervisor).length;
}

const classKeys = new WeakMap<Job, string>();

/** Returns a string that is equal for the jobs of one class. */
export function getClassKey(job: Job): string {
  if (!classKeys.has(job)) {
    classKeys.set(job, JSON.stringify([job.daemonSocket, job.remoteShell, job.constraints]));
  }
  return classKeys.get(job)!;
}
