/**
 * The scheduling rules, as pure functions: when a run may be dispatched (passed to dsh), and which
 * state it enters next. A _run_ is an ordinary job or one index of a job array (`job.ts`).
 */
import type { DetachedJob } from '../system/detached-jobs.ts';
import { findRuns, isFinished, arrayIndex, type Job, type JobRun, type Run } from './job.ts';

/** A read-only snapshot of the submitted batch jobs. */
export interface SpoolSnapshot {
  /** The unfinished jobs, oldest first. */
  readonly unfinishedJobs: readonly Job[];
  /**
   * Returns the job, finished or not, with the highest ID that does not exceed `id`. The runs of a
   * job array are numbered right after the array's own ID, so passing the SLURM_JOB_ID of such a
   * run returns its array.
   */
  findJob(id: number): Job | undefined;
}

/** Why a run cannot be dispatched yet. The names are Slurm's. */
export type PendingReason = 'JobHeldUser' | 'BeginTime' | 'Dependency' | 'DependencyNeverSatisfied';

/**
 * Returns a function that gives the pending reason of one of the job's runs. That function returns
 * undefined for a run that may be dispatched.
 */
export function createPendingReasonLookup(
  job: Job,
  spool: SpoolSnapshot,
  nowMs: number,
): (run: Run) => PendingReason | undefined {
  const checks = parseDependency(job.dependency)!.map((each) =>
    createDependencyCheck(each, job, spool),
  );
  return (run) => {
    if (run.isHeld) return 'JobHeldUser';
    if (job.beginMs > nowMs) return 'BeginTime';
    const results = checks.map((check) => check(run));
    const result = job.dependency.includes('?') ? anyOf(results) : allOf(results);
    return ({ yes: undefined, later: 'Dependency', never: 'DependencyNeverSatisfied' } as const)[
      result
    ];
  };
}

/** Returns whether the job is waiting for its begin time or for a retry. */
export function isPostponed({ beginMs, runs }: Job, nowMs: number): boolean {
  return beginMs > nowMs || runs.some(({ retryMs = 0 }) => retryMs > nowMs);
}

interface DependencyCondition {
  /** The dependency type, such as `afterok` or `singleton`. */
  readonly kind: string;
  /** The ID of the prerequisite job. Empty for `singleton`. */
  readonly jobId: string;
}

/**
 * Parses a --dependency value such as `afterok:1:2,singleton`. With `?` as the separator, any one
 * condition suffices. Returns undefined if the text is invalid.
 */
export function parseDependency(text: string): readonly DependencyCondition[] | undefined {
  const conditions: DependencyCondition[] = [];
  for (const part of text.split(text.includes('?') ? '?' : ',').filter(Boolean)) {
    const partWithKind = /^\d/.test(part)
      ? `${conditions.at(-1)?.kind ?? 'afterany'}:${part}`
      : part;
    if (!/^(singleton|after(any|ok|notok|corr)?(:\d+(_\d+|_\*)?)+)$/.test(partWithKind))
      return undefined;
    const [kind = '', first = '', ...others] = partWithKind.split(':');
    conditions.push(...[first, ...others].map((jobId) => ({ kind, jobId })));
  }
  return conditions;
}

/** Whether a condition holds now, may hold later, or can never hold. */
type Satisfaction = 'yes' | 'later' | 'never';

function createDependencyCheck(
  { kind, jobId }: DependencyCondition,
  job: Job,
  spool: SpoolSnapshot,
): (run: Run) => Satisfaction {
  if (kind === 'singleton') {
    const isFirst =
      (spool.unfinishedJobs.find((each) => each.name === job.name)?.id ?? job.id) >= job.id;
    return () => (isFirst ? 'yes' : 'later');
  }
  const prerequisites = findRuns(jobId, spool.findJob);
  const overall = evaluateCondition(kind, prerequisites);
  if (kind !== 'aftercorr') return () => overall;
  const byIndex = new Map(
    prerequisites.map((prerequisite) => [
      arrayIndex(prerequisite),
      evaluateCondition(kind, [prerequisite]),
    ]),
  );
  return (run) => byIndex.get(arrayIndex({ job, run })) ?? overall;
}

function evaluateCondition(kind: string, prerequisites: readonly JobRun[]): Satisfaction {
  const runs = prerequisites.map(({ run }) => run);
  if (runs.length === 0) return 'never';
  if (kind === 'after') return runs.some(({ state }) => state === 'PENDING') ? 'later' : 'yes';
  if (!runs.every(isFinished)) return 'later';
  const isOk = runs.every(({ state }) => state === 'COMPLETED');
  return kind === 'afterany' || isOk !== (kind === 'afternotok') ? 'yes' : 'never';
}

function allOf(results: readonly Satisfaction[]): Satisfaction {
  return (['never', 'later'] as const).find((each) => results.includes(each)) ?? 'yes';
}

function anyOf(results: readonly Satisfaction[]): Satisfaction {
  return (['yes', 'later'] as const).find((each) => results.includes(each)) ?? 'never';
}

/** A run that loses its node is requeued at most this many times, like Slurm's MaxBatchRequeue. */
const REQUEUES_MAX = 5;

type ObservedJob = Pick<DetachedJob, 'state' | 'node' | 'startedMs' | 'isDismissed'>;

/**
 * Returns a dispatched run with its state updated, or the same object if nothing has changed.
 *
 * @param observed The `dsh --detach` job that executes the run, or undefined if that job no longer
 *   exists.
 */
export function nextRunState(
  { job, run }: JobRun,
  observed: ObservedJob | undefined,
  finishedMs: number,
): Run {
  const hasJustStarted = observed?.startedMs !== undefined && run.state === 'PENDING';
  const current: Run = hasJustStarted
    ? { ...run, state: 'RUNNING', node: observed.node, startedMs: observed.startedMs }
    : run;
  const outcome = observed?.state ?? { kind: 'unknown' };
  if (outcome.kind === 'running') return current;
  const exitCode =
    outcome.kind === 'killed'
      ? `0:${outcome.signal}`
      : `${'status' in outcome ? outcome.status : 1}:0`;
  const requestedState =
    run.termination?.state ?? (observed?.isDismissed ? 'CANCELLED' : undefined);
  if (requestedState === 'PENDING') return resetToPending(current);
  if (requestedState)
    return {
      ...current,
      state: requestedState,
      finishedMs,
      exitCode: current.node ? exitCode : '0:0',
    };
  // The run was still pending when its dsh client died, as in a reboot of the submitting node.
  if (observed?.node === '' && (outcome.kind === 'unknown' || outcome.kind === 'killed'))
    return resetToPending(current);
  const isLost = outcome.kind === 'lost' || outcome.kind === 'unknown';
  if (isLost && job.isRequeuedIfLost && run.restarts < REQUEUES_MAX) return resetToPending(current);
  return {
    ...current,
    state: isLost ? 'NODE_FAIL' : exitCode === '0:0' ? 'COMPLETED' : 'FAILED',
    finishedMs,
    exitCode,
  };
}

/** Resets a run to pending. This counts as a restart only if the run had started. */
export function resetToPending({ position, restarts, node, isHeld = false }: Run): Run {
  return { position, state: 'PENDING', restarts: restarts + (node ? 1 : 0), isHeld };
}

/** The time between SIGTERM and SIGKILL, like Slurm's KillWait. */
export const KILL_GRACE_MS = 30_000;
/**
 * If the --signal warning would be due as soon as a run starts, the warning is delayed by this
 * long, because a program needs time to install its signal handler.
 */
const WARNING_DELAY_SECONDS = 30;

/** Returns the action that a dispatched run's time limit or grace period now requires, if any. */
export function findDueAction(
  { job, run }: JobRun,
  nowMs: number,
): 'warn' | 'time-out' | 'kill' | undefined {
  const { limitSeconds, warning } = job;
  if (run.termination) return nowMs > run.termination.sinceMs + KILL_GRACE_MS ? 'kill' : undefined;
  if (run.startedMs === undefined || limitSeconds === 0) return undefined;
  const seconds = (nowMs - run.startedMs) / 1000;
  const isWarningDue =
    warning && seconds >= (Math.max(0, limitSeconds - warning.seconds) || WARNING_DELAY_SECONDS);
  if (isWarningDue && !run.isWarned) return 'warn';
  return seconds >= limitSeconds ? 'time-out' : undefined;
}
