/**
 * The operations that the scheduler (`scheduler.ts`) performs on a single _run_, which is an
 * ordinary job or one index of a job array. The scheduler _dispatches_ a run by passing it to `dsh
 * --detach`, and later polls, signals or terminates the run. Each state change is saved in the
 * _spool_, the directory of job records (`spool.ts`).
 */
import { randomUUID } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import {
  type DetachedJob,
  dismiss,
  listDetachedJobs,
  readDetachedJob,
  readJobStrings,
  signalDetached,
  startDetached,
  watchExit,
} from '../system/detached-jobs.ts';
import {
  killTree,
  readProcess,
  signalProcess,
  type ProcessIdentity,
} from '../system/process-tree.ts';
import { isFinished, isDispatched, type JobRun, formatRunId, type Run, type State } from './job.ts';
import { type Change, selfArgv } from './scheduler-requests.ts';
import { toDshOptions } from './resources.ts';
import { findDueAction, nextRunState, KILL_GRACE_MS, resetToPending } from './scheduling-rules.ts';
import { addSignal, readEnvironment, saveRun } from './spool.ts';

const RETRY_DELAY_MS = 30_000;

/**
 * Dispatches a run to dsh. A run that dsh rejects stays pending and is retried, because the cause
 * may be temporary, such as dshd not running yet after a reboot.
 *
 * @param onExit Called when the run's detached job exits.
 */
export async function dispatchRun(
  { job, run: previous }: JobRun,
  onExit: () => void,
): Promise<void> {
  const run = { ...resetToPending(previous), token: `${job.id}-${randomUUID()}` };
  // Save the token, which identifies this attempt, before starting the job. If this process is then
  // killed, the next scheduler can find the detached job by looking for the token in the job's
  // environment.
  saveRun(job, run);
  if (job.foregroundSrun) return;
  const started = await startDetachedJob({ job, run }).catch((error: Error) => error);
  if (started instanceof Error) {
    return saveRun(job, {
      ...resetToPending(run),
      reason: started.message,
      retryMs: Date.now() + RETRY_DELAY_MS,
    });
  }
  saveRun(job, withDetachedJob(run, started));
  watchExit(started, onExit);
}

async function startDetachedJob(jobRun: JobRun): Promise<DetachedJob> {
  const { resources, directory, name } = jobRun.job;
  const environment = { ...readEnvironment(jobRun.job), DSH_SLURM_RUN: jobRun.run.token };
  const options = await toDshOptions(resources, environment);
  // The last argument only labels the job in `dshctl jobs`.
  const args = ['--detach', ...options, ...selfArgv, 'batch', formatRunId(jobRun), name];
  const started = startDetached(args, directory, environment);
  if (!started.ok) throw new Error(started.reason);
  return readDetachedJob(started.value.split(':').at(-1)!)!;
}

function withDetachedJob(run: Run, { id, submittedMs }: DetachedJob): Run {
  return { ...run, detached: { id, submittedMs } };
}

/** Updates the state of a dispatched run, and enforces its time limit. */
export function pollRun({ job, run: previous }: JobRun): void {
  if (!job.foregroundSrun) pollDetachedJob({ job, run: previous });
  else if (!isAlive(job.foregroundSrun))
    saveRun(job, {
      ...previous,
      state: previous.termination?.state ?? 'CANCELLED',
      finishedMs: Date.now(),
    });
  const run = job.runs[previous.position]!;
  const dueAction = isDispatched(run) && findDueAction({ job, run }, Date.now());
  if (dueAction === 'kill') signalRun({ job, run }, 'SIGKILL');
  if (dueAction === 'time-out') terminateRun({ job, run }, 'TIMEOUT');
  if (dueAction === 'warn') {
    saveRun(job, { ...run, isWarned: true });
    changeRun({ job, run }, job.warning!);
  }
}

function isAlive({ pid, startTicks }: ProcessIdentity): boolean {
  return readProcess(String(pid))[0]?.startTicks === startTicks;
}

function pollDetachedJob({ job, run: previous }: JobRun): void {
  const detached = findDetachedJob(previous);
  if (!previous.detached && detached) return saveRun(job, withDetachedJob(previous, detached));
  const run = nextRunState({ job, run: previous }, detached, detached?.finishedMs ?? Date.now());
  if (run === previous) return;
  // If the run was requeued because its node was lost, delay the retry. The run's old processes may
  // need the whole grace period to exit.
  const backoff = run.restarts > previous.restarts &&
    !previous.termination && { retryMs: Date.now() + KILL_GRACE_MS };
  saveRun(job, {
    ...run,
    ...backoff,
    ...(detached && isFinished(run) && findFailureReason(detached)),
  });
  // Mark the detached job as dismissed, which makes `dshctl rerun --failed` skip it. That command
  // would otherwise rerun the job without the scheduler's knowledge.
  if (detached && !isDispatched(run)) dismiss(detached);
}

function findDetachedJob({ detached, token }: Run): DetachedJob | undefined {
  if (!detached)
    return listDetachedJobs().find((job) =>
      readJobStrings(job, 'environment').includes(`DSH_SLURM_RUN=${token}`),
    );
  const found = readDetachedJob(detached.id);
  return found?.submittedMs === detached.submittedMs ? found : undefined;
}

/**
 * Returns dsh's last error message for a failed run. The script writes to its own files, so the
 * detached job's output holds only dsh's messages. Messages from before the run started are
 * ignored, and so is an outage that the run survived.
 */
function findFailureReason({ directory, state, startedMs = 0 }: DetachedJob): Pick<Run, 'reason'> {
  const path = `${directory}/output`;
  const { mtimeMs = 0 } = statSync(path, { throwIfNoEntry: false }) ?? {};
  if (!('status' in state) || state.status === 0 || mtimeMs <= startedMs) return {};
  const reason = readFileSync(path, 'utf8').trim().split('\n').at(-1);
  return reason && !reason.endsWith(': connection restored') ? { reason } : {};
}

/**
 * Cancels, requeues, holds, releases or signals a run.
 *
 * @throws If a foreground job (one submitted by srun) is to be requeued or held.
 */
export function changeRun({ job, run }: JobRun, change: Change): void {
  if (job.foregroundSrun && (change === 'requeue' || change === 'hold')) {
    throw new Error(`cannot ${change} job ${job.id}: it is not a batch job`);
  }
  if (change === 'requeue' && isFinished(run)) saveRun(job, resetToPending(run));
  if (isFinished(run)) return;
  switch (change) {
    case 'cancel':
      return terminateRun({ job, run }, 'CANCELLED');
    case 'requeue':
      // A script may requeue itself when it receives SIGTERM, but a canceled job must stay
      // canceled.
      return terminateRun(
        { job, run },
        run.termination?.state === 'CANCELLED' ? 'CANCELLED' : 'PENDING',
      );
    case 'hold':
      if (isDispatched(run) && findDetachedJob(run)?.node) return;
      return terminateRun(
        { job, run: { ...run, isHeld: true } },
        run.termination?.state ?? 'PENDING',
      );
    case 'release':
      return saveRun(job, { ...run, isHeld: false });
    default:
      if (job.foregroundSrun) return signalRun({ job, run }, change.signal);
      if (!isDispatched(run) || !findDetachedJob(run)?.node) return;
      addSignal({ job, run }, change);
      signalRun({ job, run }, 'SIGCONT');
  }
}

/** Stops a run, which then enters `nextState`. A `nextState` of PENDING requeues it. */
function terminateRun({ job, run }: JobRun, nextState: State): void {
  if (!isDispatched(run))
    return saveRun(
      job,
      nextState === 'PENDING' ? run : { ...run, state: nextState, finishedMs: Date.now() },
    );
  try {
    saveRun(job, {
      ...run,
      termination: { sinceMs: Date.now(), ...run.termination, state: nextState },
    });
  } finally {
    if (!run.termination) sendSigtermToRun({ job, run });
  }
}

/**
 * Sends SIGTERM to a dispatched run. This does not write to the spool, so it works even if the
 * spool's disk is full. The run then counts as canceled, unless `Run.termination` specifies another
 * state.
 */
export function sendSigtermToRun(jobRun: JobRun): void {
  const detached = jobRun.run.detached && findDetachedJob(jobRun.run);
  try {
    if (detached) dismiss(detached);
  } finally {
    signalRun(jobRun, 'SIGTERM');
  }
}

function signalRun({ job: { foregroundSrun }, run }: JobRun, signal: NodeJS.Signals): void {
  if (!foregroundSrun) {
    const detached = findDetachedJob(run);
    if (detached) signalDetached(detached, signal);
  } else if (signal !== 'SIGKILL') signalProcess(foregroundSrun, signal);
  else if (isAlive(foregroundSrun)) killTree(foregroundSrun.pid);
}
