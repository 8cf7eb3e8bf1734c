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
import { formatNames } from '../../core/text/name-list.ts';
import { progressSchema } from '../../core/wire/control-report.ts';
import { callJobService } from '../../clients/jobs/job-client.ts';
import { listSessionAncestors, listSubmitters } from '../../clients/jobs/submitters.ts';
import { ReportedFailure } from '../../cli/exit-status.ts';
import { printJson, printDiagnostic } from '../../cli/output.ts';
import { startSpinner } from '../../cli/progress.ts';
import {
  formatJobId,
  getIdPrefix,
  type JobId,
  withoutTaskSuffix,
} from '../../core/detached/job-id.ts';
import type { HostGroup } from './followed-jobs.ts';
import { describeMissingJob, expectOwnTasks, listOwnJobIds } from './list.ts';
import { groupBySubmittingNode, queryJobsOn } from './submitting-node.ts';
import { describeUndecidedResults } from './undecided-results.ts';

interface WaitOptions {
  /** How long to wait at most, in milliseconds. */
  readonly timeout?: number;
  readonly json?: boolean;
}

/** One entry of the JSON output. */
type WaitResult = Infer<typeof waitResultSchema>;

type ResultsById = Map<JobId, readonly WaitResult[]>;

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
  const { local, remote } = await groupBySubmittingNode(ids);
  // Report a mistyped ID now, not after hours of waiting for the other jobs.
  const localTasks = await expectOwnTasks(local);
  const finished = jobs.length > 0 ? [] : await listFinishedJobs(new Set(ids.map(formatJobId)));

  const steps = [
    ...(local.length > 0 ? [(stepMs: number) => waitLocal(localTasks, stepMs)] : []),
    ...remote.map((group) => waitRemote.bind(undefined, group)),
  ];
  const resultsById: ResultsById = new Map();
  for (const step of steps) {
    for (const entry of await waitInSteps(step, deadlineMs, json)) resultsById.set(...entry);
  }
  const results = [
    ...toResults(listTasks(finished)),
    ...ids.flatMap((id) => resultsById.get(id) ?? []),
  ];

  if (json) {
    printJson({ jobs: results });
  } else {
    explainResults(results);
    // The last result of an array has its latest counts.
    for (const line of describeArrays(results.toReversed()).toReversed()) printDiagnostic(line);
  }
  if (results.some(({ status }) => status === null)) return exitStatuses.timeout;
  const awaited = ids.map((id) => (localTasks.has(id) ? id.job : formatJobId(id)));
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
async function listFinishedJobs(awaitedIds: ReadonlySet<string>): Promise<Job[]> {
  const jobs = await callJobService({ op: 'list', shells: listSessionAncestors() });
  return jobs.filter((job) => job.tasks.every(isTaskFinished) && !awaitedIds.has(formatId(job)));
}

/** Keeps the calling shell's next `wait --all` from counting these jobs again. */
async function acknowledge(ids: readonly string[]): Promise<void> {
  const request = { ids, shells: listSessionAncestors(), lineage: listSubmitters() };
  // A full disk must not change the status. At worst, a failure is reported twice.
  await callJobService({ op: 'acknowledge', ...request }).catch(() => {});
}

const PROGRESS_STEP_MS = 2000;

/** Waits for the jobs of one host. While a spinner shows an array's progress, it waits in short steps. */
async function waitInSteps(
  wait: (stepMs: number, timeoutMs: number) => Promise<ResultsById>,
  deadlineMs: number,
  isQuiet = false,
): Promise<ResultsById> {
  let spinner;
  // The first step only finds out whether there is progress to show.
  let stepMs = isQuiet || !process.stderr.isTTY ? Infinity : 0;
  try {
    for (;;) {
      const remainingMs = Math.max(0, deadlineMs - performance.now());
      const resultsById = await wait(Math.min(stepMs, remainingMs), remainingMs);
      const unfinished = [...resultsById.values()].flat().filter(({ status }) => status === null);
      if (remainingMs <= stepMs || unfinished.length === 0) return resultsById;

      const [progress] = describeArrays(unfinished);
      if (progress) spinner ??= await startSpinner(progress);
      if (spinner) spinner.text = progress ?? 'waiting';
      stepMs = spinner && progress ? PROGRESS_STEP_MS : Infinity;
    }
  } finally {
    spinner?.stop();
  }
}

async function waitLocal(
  tasksById: ReadonlyMap<JobId, readonly JobTask[]>,
  timeoutMs: number,
): Promise<ResultsById> {
  const signal = timeoutMs < Infinity ? AbortSignal.timeout(Math.ceil(timeoutMs)) : undefined;
  const ids = [...tasksById.keys()].map(({ job }) => job);
  const jobs = await callJobService({ op: 'wait', ids, until: 'finished' }, { signal }).catch(
    (error: unknown) => {
      if (!signal?.aborted) throw error;
      return callJobService({ op: 'list', ids });
    },
  );

  const results = new Map(toResults(listTasks(jobs)).map((each) => [each.id, each]));
  const resultsById: ResultsById = new Map();
  for (const [id, tasks] of tasksById) {
    const own = tasks.flatMap((each) => results.get(formatTaskId(each)) ?? []);
    if (own.length === 0) throw await describeMissingJob(id.job);
    resultsById.set(
      id,
      own.map((each) => prefixJobIds(each, getIdPrefix(id))),
    );
  }
  return resultsById;
}

/** Returns the results of tasks. Undecided results replace a status of 0, as they do for `dsh --sync`. */
export function toResults(tasks: readonly JobTask[]): WaitResult[] {
  const succeeded = tasks.filter(({ task }) => task.state === 'succeeded');
  const reasons = describeUndecidedResults(new Set(succeeded.map(({ job }) => formatId(job))));
  return tasks.map((each) => {
    const result = {
      ...toWaitResult(each),
      jobState: each.task.state,
      progress: each.job.progress,
    };
    if (result.status !== 0) return result;
    const reason = reasons.get(formatId(each.job));
    return reason ? { ...result, status: exitStatuses.incoherent, reason } : result;
  });
}

/** The time that a remote node has, after the timeout, to report a job's state. */
const REMOTE_GRACE_MS = 10_000;
const TIMER_MS_MAX = 2 ** 31 - 1;

/** Waits for `stepMs`, but lets an outage delay the response until `timeoutMs` has passed. */
async function waitRemote(
  group: HostGroup,
  stepMs: number,
  timeoutMs: number,
): Promise<ResultsById> {
  const { ids, source } = group;
  if (stepMs === Infinity) {
    return assignResults(ids, await queryJobsOn(group, ['wait'], waitResultSchema));
  }
  // The node enforces the timeout, but during an outage its response would wait for the whole lease.
  const overdue = AbortSignal.timeout(
    Math.min(Math.ceil(timeoutMs) + REMOTE_GRACE_MS, TIMER_MS_MAX),
  );
  const args = ['wait', '--timeout', (stepMs / 1000).toFixed(3)];
  try {
    return assignResults(ids, await queryJobsOn(group, args, waitResultSchema, overdue));
  } catch (error) {
    if (!overdue.aborted) throw error;
    printDiagnostic(
      `timed out waiting for ${formatNames(ids.map(formatJobId))}; ${source.node} does not respond`,
    );
    throw new ReportedFailure(exitStatuses.timeout, { cause: error });
  }
}

/**
 * Assigns a node's results to the arguments that have selected them. An argument may be a name, but
 * the node has kept their order, and each selects at least one task.
 */
function assignResults(
  ids: readonly JobId[],
  { jobs }: { jobs: readonly WaitResult[] },
): ResultsById {
  const texts = ids.map(formatJobId);
  let position = -1;
  return Map.groupBy(jobs, ({ id }, at) => {
    const wholeId = withoutTaskSuffix(id);
    const isSameJob = at > 0 && withoutTaskSuffix(jobs[at - 1]!.id) === wholeId;
    if (!isSameJob || texts[position + 1] === id) position += 1;
    return ids[Math.min(position, ids.length - 1)]!;
  });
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
