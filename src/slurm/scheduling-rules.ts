/** When a run may start, and what becomes of it. Nothing here has an effect. */
import type { DetachedJob } from '../system/detached-jobs.ts';
import { findRuns, hasEnded, indexOf, type Job, type JobRun, type Run } from './job.ts';

export interface Queue {
  /** The jobs that have not ended, the oldest first. */
  readonly jobs: readonly Job[];
  /** Also finds those that have ended. */
  findJob(number: number): Job | undefined;
}

/** In Slurm's words. */
export type Obstacle = 'JobHeldUser' | 'BeginTime' | 'Dependency' | 'DependencyNeverSatisfied';

/** Returns what keeps each run of the job from waiting for a node. */
export function findObstacles(
  job: Job,
  queue: Queue,
  nowMs: number,
): (run: Run) => Obstacle | undefined {
  const conditions = parseDependency(job.dependency)!.map((each) => createCheck(each, job, queue));
  return (run) => {
    if (run.isHeld) return 'JobHeldUser';
    if (job.beginMs > nowMs) return 'BeginTime';
    const answers = conditions.map((check) => check(run));
    const answer = job.dependency.includes('?') ? anyOf(answers) : allOf(answers);
    return ({ yes: undefined, later: 'Dependency', never: 'DependencyNeverSatisfied' } as const)[
      answer
    ];
  };
}

/** Whether the job waits for a certain time. */
export function isPostponed({ beginMs, runs }: Job, nowMs: number): boolean {
  return beginMs > nowMs || runs.some(({ retryMs = 0 }) => retryMs > nowMs);
}

interface Condition {
  readonly kind: string;
  /** Empty for `singleton`. */
  readonly job: string;
}

/** `afterok:1:2,singleton`, or with `?` if one is enough. Undefined: the text is something else. */
export function parseDependency(text: string): readonly Condition[] | undefined {
  const conditions: Condition[] = [];
  for (const part of text.split(text.includes('?') ? '?' : ',').filter(Boolean)) {
    const whole = /^\d/.test(part) ? `${conditions.at(-1)?.kind ?? 'afterany'}:${part}` : part;
    if (!/^(singleton|after(any|ok|notok|corr)?(:\d+(_\d+|_\*)?)+)$/.test(whole)) return undefined;
    const [kind = '', first = '', ...others] = whole.split(':');
    conditions.push(...[first, ...others].map((job) => ({ kind, job })));
  }
  return conditions;
}

type Answer = 'yes' | 'later' | 'never';

function createCheck({ kind, job: name }: Condition, job: Job, queue: Queue): (run: Run) => Answer {
  if (kind === 'singleton') {
    const isFirst = (queue.jobs.find((each) => each.name === job.name)?.id ?? job.id) >= job.id;
    return () => (isFirst ? 'yes' : 'later');
  }
  const others = findRuns(name, queue.findJob);
  const ofAll = judge(kind, others);
  if (kind !== 'aftercorr') return () => ofAll;
  const byIndex = new Map(others.map((other) => [indexOf(other), judge(kind, [other])]));
  return (run) => byIndex.get(indexOf({ job, run })) ?? ofAll;
}

function judge(kind: string, others: readonly JobRun[]): Answer {
  const runs = others.map(({ run }) => run);
  if (runs.length === 0) return 'never';
  if (kind === 'after') return runs.some(({ state }) => state === 'PENDING') ? 'later' : 'yes';
  if (!runs.every(hasEnded)) return 'later';
  const isOk = runs.every(({ state }) => state === 'COMPLETED');
  return kind === 'afterany' || isOk !== (kind === 'afternotok') ? 'yes' : 'never';
}

function allOf(answers: readonly Answer[]): Answer {
  return (['never', 'later'] as const).find((each) => answers.includes(each)) ?? 'yes';
}

function anyOf(answers: readonly Answer[]): Answer {
  return (['yes', 'later'] as const).find((each) => answers.includes(each)) ?? 'never';
}

/** As Slurm's MaxBatchRequeue. */
const LOSSES_MAX = 5;

type Seen = Pick<DetachedJob, 'state' | 'node' | 'startedMs' | 'isDismissed'>;

/** A live run, after a look at its job of dsh; undefined: that is gone. Returns the same object if nothing has changed. */
export function followRun({ job, run }: JobRun, seen: Seen | undefined, endedMs: number): Run {
  const isNew = seen?.startedMs !== undefined && run.state === 'PENDING';
  const now: Run = isNew
    ? { ...run, state: 'RUNNING', node: seen.node, startedMs: seen.startedMs }
    : run;
  const end = seen?.state ?? { kind: 'unknown' };
  if (end.kind === 'running') return now;
  const exitCode =
    end.kind === 'killed' ? `0:${end.signal}` : `${'status' in end ? end.status : 1}:0`;
  const wanted = run.ending?.state ?? (seen?.isDismissed ? 'CANCELLED' : undefined);
  if (wanted === 'PENDING') return requeue(now);
  if (wanted) return { ...now, state: wanted, endedMs, exitCode: now.node ? exitCode : '0:0' };
  // This machine was restarted while the run waited.
  if (seen?.node === '' && (end.kind === 'unknown' || end.kind === 'killed')) return requeue(now);
  const isLost = end.kind === 'lost' || end.kind === 'unknown';
  if (isLost && job.isRequeuedIfLost && run.restarts < LOSSES_MAX) return requeue(now);
  return {
    ...now,
    state: isLost ? 'NODE_FAIL' : exitCode === '0:0' ? 'COMPLETED' : 'FAILED',
    endedMs,
    exitCode,
  };
}

export function requeue({ at, restarts, node, isHeld = false }: Run): Run {
  return { at, state: 'PENDING', restarts: restarts + (node ? 1 : 0), isHeld };
}

/** Between SIGTERM and SIGKILL, as Slurm's KillWait. */
export const GRACE_MS = 30_000;
/** For a warning that is due from the start. A program needs time to set up its handler. */
const FIRST_WARNING_SECONDS = 30;

/** What the clock demands of a live run. */
export function findDue(
  { job, run }: JobRun,
  nowMs: number,
): 'warn' | 'time-out' | 'kill' | undefined {
  const { limitSeconds, warning } = job;
  if (run.ending) return nowMs > run.ending.sinceMs + GRACE_MS ? 'kill' : undefined;
  if (run.startedMs === undefined || limitSeconds === 0) return undefined;
  const seconds = (nowMs - run.startedMs) / 1000;
  const isNear =
    warning && seconds >= (Math.max(0, limitSeconds - warning.seconds) || FIRST_WARNING_SECONDS);
  if (isNear && !run.isWarned) return 'warn';
  return seconds >= limitSeconds ? 'time-out' : undefined;
}
