/** The state machine of a task. Each function returns the new task, and changes nothing. */
import { exitStatuses } from '../outcome.ts';
import { SIGTERM } from '../wire/frame.ts';
import type { AttemptResult, Change } from '../wire/job-service.ts';
import { isTaskFinished, type JobTask, type Task, type TerminationRequest } from './job.ts';

/**
 * How often a task is retried after it has failed to start. With a first delay of 5 s, the delays
 * add up to 21 minutes, which outlasts a node's reboot.
 */
const FAILED_STARTS_MAX = 8;
/**
 * The factor by which a lost batch job waits longer for its retry, which gives its old processes
 * their grace period.
 */
const BATCH_DELAY_FACTOR = 12;
/** The delay of a warning that would be due at once, so that the job can install its handler. */
const WARNING_DELAY_SECONDS = 30;

/**
 * Ends the current attempt. The task becomes pending again only if it was requeued, did not start,
 * or was lost and has a retry left.
 */
export function finishAttempt(
  { job, task: before }: JobTask,
  result: AttemptResult,
  nowMs: number,
  retryDelayMs: number,
): Task {
  const task = finishTask(before, result.status === 0 ? 'succeeded' : 'failed', result, nowMs);
  const { termination } = task;
  if (termination?.cause === 'requeue') return resetToPending(task);
  if (termination) {
    return { ...task, state: termination.cause === 'cancel' ? 'canceled' : 'failed' };
  }

  const { losses = 0, failedStarts = 0 } = task.retry ?? {};
  if (isLost(result) && losses < job.retries) {
    const atMs = nowMs + retryDelayMs * (job.batch ? BATCH_DELAY_FACTOR : 1);
    return {
      ...resetToPending(task),
      retry: { atMs, cause: result, losses: losses + 1, failedStarts: 0 },
    };
  }

  const mayStartLater =
    result.kind === 'not-started' && result.status === exitStatuses.notStarted && !result.isFinal;
  const isUrgent = job.constraints.wait?.limitMs !== undefined || job.batch?.owner;
  if (!mayStartLater || isUrgent || task.node || failedStarts === FAILED_STARTS_MAX) return task;
  const atMs = nowMs + retryDelayMs * 2 ** failedStarts;
  return {
    ...resetToPending(task),
    retry: { atMs, cause: result, losses, failedStarts: failedStarts + 1 },
  };
}

/** Returns whether the command may have run, but its exit status is unknown. */
export function isLost(result: AttemptResult | undefined): boolean {
  return result?.kind === 'lost' || result?.kind === 'unknown';
}

/** Puts a task into a final state. */
export function finishTask(
  task: Task,
  state: Task['state'],
  result: AttemptResult,
  finishedMs: number,
): Task {
  const cleared = { supervisor: undefined, client: undefined, disconnectedMs: undefined };
  return { ...task, ...cleared, state, result, finishedMs };
}

/** Returns the result of a task that the service cannot start. */
export function notStarted(message: string): AttemptResult {
  return { kind: 'not-started', status: exitStatuses.notStarted, message };
}

function resetToPending(task: Task): Task {
  const { number, index, isHeld, changeKey, isLogIncomplete } = task;
  const { node, startedMs, finishedMs, result } = task;
  const attempt = node || isLost(result) ? [{ node, startedMs, finishedMs, result }] : [];
  const earlierAttempts = [...task.earlierAttempts, ...attempt];
  return { number, index, state: 'pending', earlierAttempts, isHeld, changeKey, isLogIncomplete };
}

/** Applies a user's change. Returns undefined if it does not apply in the task's state. */
export function applyChange(
  { job, task }: JobTask,
  change: Change,
  nowMs: number,
): Task | undefined {
  if (job.batch?.owner && typeof change === 'string' && change !== 'cancel') return undefined;
  if (change === 'rerun-failed') return task.state === 'failed' ? resetToPending(task) : undefined;
  if (change === 'resume') return resume(task);
  if (isTaskFinished(task)) {
    return change === 'rerun' || change === 'requeue'
      ? resetToPending({ ...task, isHeld: false })
      : undefined;
  }
  return changeUnfinishedTask(task, change, nowMs);
}

function changeUnfinishedTask(
  task: Task,
  change: Exclude<Change, 'rerun-failed' | 'resume'>,
  nowMs: number,
): Task | undefined {
  if (change === 'rerun') return undefined;
  if (change === 'hold' || change === 'release') return { ...task, isHeld: change === 'hold' };
  if (change === 'requeue') return task.supervisor ? requestTermination(task, 'requeue') : task;
  if (change !== 'cancel' && !change.cancels) return task.state === 'running' ? task : undefined;

  const signal = change === 'cancel' ? SIGTERM : change.signal;
  if (!task.supervisor) {
    return finishTask(task, 'canceled', { kind: 'killed', status: 128 + signal }, nowMs);
  }
  if (change === 'cancel') return requestTermination(task, 'cancel');
  return { ...task, termination: { cause: 'cancel', signal } };
}

/** Makes a failed or canceled task pending. One that is still in its grace period exits first. */
function resume(task: Task): Task | undefined {
  if (task.state === 'succeeded') return undefined;
  if (isTaskFinished(task)) return resetToPending({ ...task, isHeld: false });
  if (task.termination?.cause !== 'cancel') return undefined;
  return { ...task, termination: { ...task.termination, cause: 'requeue' } };
}

/** Schedules the termination sequence. */
export function requestTermination(task: Task, cause: TerminationRequest['cause']): Task {
  const signal = task.termination?.signal || SIGTERM;
  // A script may requeue itself when it receives SIGTERM, but a canceled job must stay canceled.
  const isCanceled = task.termination?.cause === 'cancel';
  return { ...task, termination: { cause: isCanceled ? 'cancel' : cause, signal } };
}

/** Returns what the time limit of a batch job now requires, if anything. */
export function checkTimeLimit(
  { job, task }: JobTask,
  nowMs: number,
): 'warn' | 'timeout' | undefined {
  const { limitSeconds, warning } = job.batch ?? {};
  if (!limitSeconds || task.startedMs === undefined || task.termination) return undefined;
  const seconds = (nowMs - task.startedMs) / 1000;
  if (warning && !task.isWarned) {
    const dueSeconds =
      limitSeconds > warning.seconds ? limitSeconds - warning.seconds : WARNING_DELAY_SECONDS;
    if (seconds >= dueSeconds) return 'warn';
  }
  return seconds >= limitSeconds ? 'timeout' : undefined;
}

/** Returns how a finished task has ended. A time limit overrides the command's own status. */
export function getOutcome({ result, termination }: Task): AttemptResult | undefined {
  return result && termination?.cause === 'timeout'
    ? { ...result, kind: 'timed-out', status: exitStatuses.timeout }
    : result;
}
