/**
 * The scheduler: a background process that decides when batch jobs may start, passes them to `dsh
 * --detach` ("dispatches" them), and records their outcomes. It does not choose nodes; dshd does.
 * The scheduler works on _runs_: a run is an ordinary job or one index of a job array (`job.ts`).
 *
 * Each spool (a directory of job records, `spool.ts`) has one scheduler, which exits when it has no
 * work left. All of the scheduler's state is in files, so if the scheduler dies, the next Slurm
 * command can start a replacement.
 */
import { existsSync, watch } from 'node:fs';
import { findRuns, isFinished, isDispatched, type Job, type JobRun, listRuns } from './job.ts';
import { serveRequests, type Request, requestDirectory } from './scheduler-requests.ts';
import {
  createPendingReasonLookup,
  isPostponed,
  parseDependency,
  type SpoolSnapshot,
} from './scheduling-rules.ts';
import { changeRun, pollRun, dispatchRun } from './run-control.ts';
import {
  addJob,
  InvalidRecordError,
  readSpool,
  removeJob,
  removeExpiredJobs,
  saveRun,
  toSpoolContents,
} from './spool.ts';

/**
 * The interval between scheduling cycles. Regular cycles enforce time limits, and notice changes
 * that raise no inotify event, such as a request written over NFS.
 */
const POLL_INTERVAL_MS = 1000;
const IDLE_TIMEOUT_MS = 5000;
/**
 * At most this many runs with the same resource request may be in dsh's queue at once. Each queued
 * run costs two small processes.
 */
const QUEUED_RUNS_MAX = 16;

/** Starts the next scheduling cycle without waiting for the poll interval. */
let wake = (): void => {};

/** Runs the scheduler loop, and exits the process once it has been idle for IDLE_TIMEOUT_MS. */
export async function runScheduler(): Promise<never> {
  process.umask(0o077);
  const allJobs = await loadJobs();
  watch(requestDirectory, () => wake());
  // Ignore errors in writing to the log. The log is on the spool's disk, which may be full.
  process.stderr.on('error', () => {});
  for (let lastBusyMs = performance.now(); performance.now() < lastBusyMs + IDLE_TIMEOUT_MS; ) {
    const woken = new Promise<void>((resolve) => (wake = resolve));
    const timer = setTimeout(wake, POLL_INTERVAL_MS);
    // Continue after an error, because it may be temporary, such as a full disk.
    const isBusy = (await performCycle(allJobs).catch(logError)) ?? existsSync(requestDirectory);
    if (isBusy) lastBusyMs = performance.now();
    await woken;
    clearTimeout(timer);
  }
  process.exit(0);
}

/**
 * Removes expired jobs and returns the rest. If the spool has an invalid record, rejects the
 * outstanding requests with that error and exits. The exit status is 0, because any other status
 * makes the wrapper shell restart the scheduler.
 */
async function loadJobs(): Promise<Job[]> {
  try {
    removeExpiredJobs(readSpool());
    return readSpool().allJobs;
  } catch (error) {
    if (!(error instanceof InvalidRecordError)) throw error;
    await serveRequests(() => Promise.reject(error));
    process.exit(0);
  }
}

/**
 * Performs one scheduling cycle. Returns whether the scheduler is still busy: it did some work, or
 * some runs must still be polled or started later.
 */
async function performCycle(allJobs: Job[]): Promise<boolean> {
  const dispatched = listRuns(toSpoolContents(allJobs).unfinishedJobs).filter(({ run }) =>
    isDispatched(run),
  );
  for (const jobRun of dispatched) {
    try {
      pollRun(jobRun);
    } catch (error) {
      logError(error as Error);
    }
  }
  const hadRequests = await serveRequests((request) => handleRequest(allJobs, request));
  const spool = toSpoolContents(allJobs);
  const nowMs = Date.now();
  const next = findNextRun(spool);
  if (next) {
    await dispatchRun(next, () => wake());
    // Dispatch only one run per cycle, so that requests need not wait for a whole job array.
    setImmediate(wake);
  }
  return (
    hadRequests ||
    next !== undefined ||
    dispatched.length > 0 ||
    spool.unfinishedJobs.some((job) => isPostponed(job, nowMs))
  );
}

let lastError = '';

function logError({ message }: Error): undefined {
  if (message !== lastError) process.stderr.write(`${message}\n`);
  lastError = message;
}

/**
 * Returns the oldest run that may be dispatched now. Also cancels runs whose dependency is
 * unsatisfiable, if their job has --kill-on-invalid-dep=yes.
 */
function findNextRun(spool: SpoolSnapshot): JobRun | undefined {
  const queuedCounts = new Map<string, number>();
  for (const job of spool.unfinishedJobs) {
    const dispatched = job.runs.filter(isDispatched);
    const resourceKey = JSON.stringify(job.resources);
    const queuedCount =
      (queuedCounts.get(resourceKey) ?? 0) +
      dispatched.filter(({ state }) => state === 'PENDING').length;
    queuedCounts.set(resourceKey, queuedCount);
    if (isPostponed(job, Date.now())) continue;
    if (
      queuedCount >= QUEUED_RUNS_MAX ||
      dispatched.length >= (job.array?.concurrencyLimit || Infinity)
    )
      continue;
    const pendingReasonOf = createPendingReasonLookup(job, spool, Date.now());
    for (const run of job.runs.filter((each) => !isFinished(each) && !isDispatched(each))) {
      const pendingReason = pendingReasonOf(run);
      if (pendingReason === undefined) return { job, run };
      if (pendingReason === 'DependencyNeverSatisfied' && job.isCanceledIfUnsatisfiable)
        changeRun({ job, run }, 'cancel');
    }
  }
  return undefined;
}

async function handleRequest(allJobs: Job[], request: Request): Promise<number> {
  if (request.type === 'submit') return submit(allJobs, request);
  if (request.type === 'poll') return 0;
  const { findJob } = toSpoolContents(allJobs);
  const jobIds = request.type === 'change' ? request.numbers : [request.id];
  for (const { job, run } of jobIds.flatMap((id) => findRuns(String(id), findJob))) {
    if (request.type === 'change') changeRun({ job, run }, request.change);
    else if (isFinished(run)) continue;
    else if (request.type === 'started')
      saveRun(job, { ...run, state: 'RUNNING', node: request.node, startedMs: Date.now() });
    else {
      const state = run.termination?.state ?? (request.status === 0 ? 'COMPLETED' : 'FAILED');
      saveRun(job, { ...run, state, finishedMs: Date.now(), exitCode: `${request.status}:0` });
    }
  }
  return 0;
}

/**
 * Adds a job and dispatches it immediately if possible, so that sbatch can report an unsatisfiable
 * resource request.
 */
async function submit(
  allJobs: Job[],
  { submission, script, environment }: Request & { type: 'submit' },
): Promise<number> {
  const { findJob } = toSpoolContents(allJobs);
  for (const { jobId } of parseDependency(submission.dependency)!) {
    if (jobId && findRuns(jobId, findJob).length === 0)
      throw new Error(`--dependency: no such job ${jobId}`);
  }
  const job = addJob(submission, script, environment);
  allJobs.push(job);
  const next = job.foregroundSrun ? listRuns([job])[0] : findNextRun(toSpoolContents(allJobs));
  if (next) await dispatchRun(next, () => wake());
  const startError = job.runs[0]!.reason;
  if (startError === undefined) return job.id;
  removeJob(allJobs.pop()!);
  throw new Error(startError);
}
