/** Implements `dshctl wait`, which waits for detached jobs and exits with their status. */
import * as v from 'valibot';
import { exitStatuses as dshStatuses } from '../../core/outcome.ts';
import { type Infer, unsigned } from '../../core/schema.ts';
import {
  type DetachedJob,
  type JobState,
  readDetachedJob,
  watchExit,
} from '../../system/detached-jobs.ts';
import { ReportedFailure } from '../exit-status.ts';
import { printJson, printDiagnostic } from '../output.ts';
import type { JobId } from './job-id.ts';
import { findLocalNodeName, queryJobsOn } from './submitting-node.ts';

interface WaitOptions {
  /** In milliseconds. */
  readonly timeout?: number;
  readonly json?: boolean;
}

/** One entry of the JSON output. */
type WaitResult = Infer<typeof waitResultSchema>;

const waitResultSchema = v.object({
  id: v.string(),
  state: v.picklist(['running', 'exited', 'killed', 'lost', 'timed-out', 'not-started', 'unknown']),
  /** The exit status as a shell reports it, or null if the job is still running. */
  status: v.nullable(unsigned),
});

/** Waits for the jobs. Returns 124 on timeout, and otherwise the status of the first failed job. */
export async function wait(ids: readonly JobId[], { timeout, json }: WaitOptions): Promise<number> {
  const deadlineMs = performance.now() + (timeout ?? Infinity);
  const localNode = await findLocalNodeName();
  const jobs = ids.map(({ node = localNode, job }) => ({ node, job }));
  // Report a mistyped ID now, not after hours of waiting for the jobs before it.
  for (const { node, job } of jobs) if (node === localNode) findDetachedJob(node, job);
  const results: WaitResult[] = [];
  for (const { node, job } of jobs) {
    const remainingMs = Math.max(0, deadlineMs - performance.now());
    results.push(await (node === localNode ? waitLocal : waitRemote)(node, job, remainingMs));
  }
  if (json) printJson({ jobs: results });
  else explainResults(results);
  if (results.some(({ status }) => status === null)) return dshStatuses.timeout;
  return results.find(({ status }) => status !== 0)?.status ?? 0;
}

/**
 * Returns a detached job of the local node.
 *
 * @throws If there is no such job.
 */
export function findDetachedJob(localNode: string, jobId: string): DetachedJob {
  const job = readDetachedJob(jobId);
  if (job) return job;
  throw new Error(`there is no detached job ${localNode}:${jobId}; see dshctl jobs --all`);
}

async function waitLocal(node: string, jobId: string, timeoutMs: number): Promise<WaitResult> {
  const job = findDetachedJob(node, jobId);
  let timer: NodeJS.Timeout | undefined;
  let watcher: { close(): void } | undefined;
  await new Promise<void>((resolve) => {
    watcher = watchExit(job, resolve);
    if (timeoutMs < Infinity) timer = setTimeout(resolve, timeoutMs);
  });
  clearTimeout(timer);
  watcher?.close();
  return readWaitResult(node, jobId);
}

/** The time that a remote node has, after the timeout, to report a job's state. */
const REMOTE_GRACE_MS = 10_000;
const TIMER_MS_MAX = 2 ** 31 - 1;

async function waitRemote(node: string, jobId: string, timeoutMs: number): Promise<WaitResult> {
  if (timeoutMs === Infinity)
    return (await queryJobsOn(node, ['wait', jobId], waitResultSchema))[0]!;
  // The node enforces the timeout, but during an outage its response would wait for the whole lease.
  const overdue = AbortSignal.timeout(
    Math.min(Math.ceil(timeoutMs) + REMOTE_GRACE_MS, TIMER_MS_MAX),
  );
  const args = ['wait', '--timeout', (timeoutMs / 1000).toFixed(3), jobId];
  try {
    return (await queryJobsOn(node, args, waitResultSchema, overdue))[0]!;
  } catch (error) {
    if (!overdue.aborted) throw error;
    printDiagnostic(`timed out waiting for ${node}:${jobId}; ${node} does not respond`);
    throw new ReportedFailure(dshStatuses.timeout);
  }
}

/** Returns the current state and exit status of a detached job of the local node. */
export function readWaitResult(localNode: string, jobId: string): WaitResult {
  const state = readDetachedJob(jobId)?.state ?? { kind: 'unknown' };
  return { id: `${localNode}:${jobId}`, state: state.kind, status: exitStatusOf(state) };
}

function exitStatusOf(state: JobState): number | null {
  if (state.kind === 'running') return null;
  if (state.kind === 'unknown') return dshStatuses.lost;
  return state.kind === 'killed' ? 128 + state.signal : state.status;
}

/**
 * Prints a line to stderr for each job that is still running, never started, was lost, or has an
 * unknown exit status. If there are several jobs, also prints a line for each job that exited with
 * a nonzero status.
 */
export function explainResults(results: readonly WaitResult[]): void {
  for (const { id, state, status } of results) {
    if (state === 'running') printDiagnostic(`timed out waiting for ${id}, which is still running`);
    else if (state === 'unknown') {
      printDiagnostic(
        `${id}: exit status unknown: the node was rebooted, or the supervisor was killed`,
      );
    } else if (state === 'not-started')
      printDiagnostic(`${id} never started; see dshctl logs ${id}`);
    else if (state === 'lost') printDiagnostic(`${id} was lost; see dshctl logs ${id}`);
    else if (status !== 0 && results.length > 1)
      printDiagnostic(`${id} failed with status ${status}`);
  }
}
