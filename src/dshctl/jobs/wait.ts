/** Implements `dshctl wait`, which waits for detached jobs and exits with their status. */
import * as v from 'valibot';
import {
  formatId,
  formatTaskId,
  isTaskFinished,
  type Job,
  type JobTask,
  listTasks,
} from '../../core/detached/job.ts';
import { getOutcome } from '../../core/detached/transitions.ts';
import { describeArrays } from '../../core/jobs/array-progress.ts';
import { prefixJobIds } from '../../core/jobs/job-state.ts';
import { exitStatuses } from '../../core/outcome.ts';
import { type Infer, unsigned } from '../../core/schema.ts';
import { progressSchema } from '../../core/wire/control-report.ts';
import { callJobService } from '../../clients/jobs/job-client.ts';
import { listSessionAncestors, listSubmitters } from '../../clients/jobs/submitters.ts';
import { ReportedFailure } from '../../cli/exit-status.ts';
import { printJson, printDiagnostic } from '../../cli/output.ts';
import { startSpinner } from '../../cli/progress.ts';
import { formatJobId, getIdPrefix, type JobId } from '../../core/detached/job-id.ts';
import { findOwnTasks, listOwnJobIds } from './list.ts';
import { findLocalNodeName, queryJobsOn } from './submitting-node.ts';
import { describeUndecidedResults } from './undecided-results.ts';

interface WaitOptions {
  /** How long to wait at most, in milliseconds. */
  readonly timeout?: number;
  readonly json?: boolean;
}

/** One entry of the JSON output. */
type WaitResult = Infer<typeof waitResultSchema>;

const waitResultSchema = v.object({
  id: v.string(),
  state: v.picklist([
    'pending',
    'running',
    'exited',
    'killed',
    'lost',
    'timed-out',
    'not-started',
    'unknown',
  ]),
  /** The state as `dshctl jobs` and `dshctl fetch` call it. An older node omits it. */
  jobState: v.optional(v.picklist(['pending', 'running', 'succeeded', 'failed', 'canceled'])),
  /** The exit status as a shell reports it, or null if the job has not finished. */
  status: v.nullable(unsigned),
  /** Why the job has not started, was lost, or has left results on its node. */
  reason: v.optional(v.string()),
  progress: v.optional(progressSchema),
});

/**
 * Waits for the jobs. Without any, waits for all unfinished ones, and also counts the finished ones of
 * the calling shell. Returns 124 on timeout, or else the status of the first failed job.
 */
export async function runWaitCommand(
  jobs: readonly JobId[],
  { timeout, json }: WaitOptions,
): Promise<number> {
  const deadlineMs = performance.now() + (timeout ?? Infinity);
  const ids = jobs.length > 0 ? jobs : await listOwnJobIds(false);
  const localNode = await findLocalNodeName(ids);
  // Report a mistyped ID now, not after hours of waiting for the jobs before it.
  for (const { node = localNode, job } of ids) {
    if (node === localNode) await findOwnTasks(job);
  }

  const finished = jobs.length > 0 ? [] : await listFinishedJobs(ids.map(formatJobId));
  const results = toResults(listTasks(finished));
  for (const id of ids) results.push(...(await waitForJob(id, localNode, deadlineMs, json)));

  if (json) {
    printJson({ jobs: results });
  } else {
    explainResults(results);
    // The last result of an array has its latest counts.
    for (const line of describeArrays(results.toReversed()).toReversed()) printDiagnostic(line);
  }
  if (results.some(({ status }) => status === null)) return exitStatuses.timeout;
  const awaited = ids.map((id) => (id.node === localNode ? id.job : formatJobId(id)));
  await acknowledge([...finished.map(formatId), ...awaited]);
  return selectStatus(results);
}

/** Returns the status of the first failed task. Undecided results count only if none has failed. */
export function selectStatus(results: readonly WaitResult[]): number {
  const failed = results.filter(({ status }) => status !== 0);
  return (failed.find((each) => !isUndecided(each)) ?? failed[0])?.status ?? 0;
}

function isUndecided({ state, status, reason }: WaitResult): boolean {
  return state === 'exited' && status === exitStatuses.incoherent && reason !== undefined;
}

/** Returns the finished jobs, besides the awaited ones, whose outcome the calling shell does not know. */
async function listFinishedJobs(awaitedIds: readonly string[]): Promise<Job[]> {
  const jobs = await callJobService({ op: 'list', shells: listSessionAncestors() });
  return jobs.filter(
    (job) => job.tasks.every(isTaskFinished) && !awaitedIds.includes(formatId(job)),
  );
}

/** Keeps the calling shell's next `wait --all` from counting these jobs again. */
async function acknowledge(ids: readonly string[]): Promise<void> {
  const request = { ids, shells: listSessionAncestors(), lineage: listSubmitters() };
  // A full disk must not change the status. At worst, a failure is reported twice.
  await callJobService({ op: 'acknowledge', ...request }).catch(() => {});
}

const PROGRESS_STEP_MS = 2000;

/** Waits for one job. While a spinner shows an array's progress, it waits in short steps. */
async function waitForJob(
  id: JobId,
  localNode: string,
  deadlineMs: number,
  isQuiet = false,
): Promise<readonly WaitResult[]> {
  const { node } = id;
  const isRemote = node !== undefined && node !== localNode;
  let spinner;
  // The first step only finds out whether there is progress to show.
  let stepMs = isQuiet ? Infinity : 0;
  try {
    for (;;) {
      const remainingMs = Math.max(0, deadlineMs - performance.now());
      const waitMs = Math.min(stepMs, remainingMs);
      const results = isRemote
        ? await waitRemote(id, waitMs, remainingMs)
        : await waitLocal(id, waitMs);
      if (remainingMs <= stepMs || results.every(({ status }) => status !== null)) return results;

      const [progress = ''] = describeArrays(results);
      if (spinner) spinner.text = progress;
      else if (progress) spinner = await startSpinner(progress);
      stepMs = spinner ? PROGRESS_STEP_MS : Infinity;
    }
  } finally {
    spinner?.stop();
  }
}

async function waitLocal(id: JobId, timeoutMs: number): Promise<readonly WaitResult[]> {
  const signal = timeoutMs < Infinity ? AbortSignal.timeout(Math.ceil(timeoutMs)) : undefined;
  let tasks: readonly JobTask[] = [];
  try {
    tasks = listTasks(
      await callJobService({ op: 'wait', ids: [id.job], until: 'finished' }, { signal }),
    );
  } catch (error) {
    if (!signal?.aborted) throw error;
  }
  if (tasks.length === 0) tasks = await findOwnTasks(id.job);
  return toResults(tasks).map((each) => prefixJobIds(each, getIdPrefix(id)));
}

/** Returns the results of tasks. Undecided results replace a status of 0, as they do for `dsh --sync`. */
export function toResults(tasks: readonly JobTask[]): WaitResult[] {
  const reasons = new Map<string, string | undefined>();
  return tasks.map((each) => {
    const result = {
      ...toWaitResult(each),
      jobState: each.task.state,
      progress: each.job.progress,
    };
    if (result.status !== 0) return result;
    const reason = reasons.getOrInsertComputed(formatId(each.job), describeUndecidedResults);
    return reason ? { ...result, status: exitStatuses.incoherent, reason } : result;
  });
}

/** The time that a remote node has, after the timeout, to report a job's state. */
const REMOTE_GRACE_MS = 10_000;
const TIMER_MS_MAX = 2 ** 31 - 1;

/** Waits for `stepMs`, but lets an outage delay the response until `timeoutMs` has passed. */
async function waitRemote(id: JobId, stepMs: number, timeoutMs: number) {
  if (stepMs === Infinity) return queryJobsOn(id, ['wait'], waitResultSchema);
  // The node enforces the timeout, but during an outage its response would wait for the whole lease.
  const overdue = AbortSignal.timeout(
    Math.min(Math.ceil(timeoutMs) + REMOTE_GRACE_MS, TIMER_MS_MAX),
  );
  const args = ['wait', '--timeout', (stepMs / 1000).toFixed(3)];
  try {
    return await queryJobsOn(id, args, waitResultSchema, overdue);
  } catch (error) {
    if (!overdue.aborted) throw error;
    printDiagnostic(`timed out waiting for ${formatJobId(id)}; ${id.node} does not respond`);
    throw new ReportedFailure(exitStatuses.timeout, { cause: error });
  }
}

/** Returns a task's state and exit status. A canceled task fails even if its command exits with 0. */
export function toWaitResult({ job, task }: JobTask): WaitResult {
  const id = formatTaskId({ job, task });
  const outcome = getOutcome(task);
  if (!outcome) return { id, state: task.node ? 'running' : 'pending', status: null };
  if (task.state === 'canceled' && outcome.status === 0) return { id, state: 'killed', status: 1 };
  return { id, state: outcome.kind, status: outcome.status, reason: outcome.message };
}

/** Prints a line to stderr for each task that has not succeeded. */
export function explainResults(results: readonly WaitResult[]): void {
  const reasons = new Set(results.filter(isUndecided).map(({ reason }) => reason!));
  for (const reason of reasons) printDiagnostic(reason);
  for (const { id, state, status, reason } of results.filter((each) => !isUndecided(each))) {
    if (status === null) {
      printDiagnostic(`timed out waiting for ${id}, which is still ${state}`);
    } else if (state === 'unknown') {
      printDiagnostic(`${id}: exit status unknown: ${reason}`);
    } else if (state === 'not-started') {
      printDiagnostic(`${id} never started: ${reason}`);
    } else if (state === 'timed-out') {
      printDiagnostic(`${id} exceeded its time limit`);
    } else if (state === 'killed') {
      printDiagnostic(`${id} was killed or canceled`);
    } else if (state === 'lost') {
      printDiagnostic(`${id} was lost; see dshctl logs ${id}`);
    } else if (status === exitStatuses.incoherent) {
      printDiagnostic(`${id} failed with status ${status}; see dshctl logs ${id}`);
    } else if (status !== 0) {
      printDiagnostic(`${id} failed with status ${status}`);
    }
  }
}
