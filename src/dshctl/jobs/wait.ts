/** `dshctl wait`: waits for detached jobs, and exits with their status. */
import * as v from 'valibot';
import { exitStatuses as dshStatuses } from '../../core/outcome.ts';
import { type Infer, unsigned } from '../../core/schema.ts';
import {
  type DetachedJob,
  type JobState,
  readDetachedJob,
  watchEnd,
} from '../../system/detached-jobs.ts';
import { printJson, say } from '../output.ts';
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

/** Returns 124 if the timeout expired, and otherwise the status of the first job that failed. */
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

/** Returns a detached job of the local node. Throws an Error of one line if there is none. */
export function findDetachedJob(localNode: string, name: string): DetachedJob {
  const job = readDetachedJob(name);
  if (job) return job;
  throw new Error(`there is no detached job ${localNode}:${name}; see dshctl jobs --all`);
}

async function waitLocal(node: string, name: string, timeoutMs: number): Promise<WaitResult> {
  const job = findDetachedJob(node, name);
  let timer: NodeJS.Timeout | undefined;
  let watcher: { close(): void } | undefined;
  await new Promise<void>((resolve) => {
    watcher = watchEnd(job, resolve);
    if (timeoutMs < Infinity) timer = setTimeout(resolve, timeoutMs);
  });
  clearTimeout(timer);
  watcher?.close();
  return readResult(node, name);
}

async function waitRemote(node: string, name: string, timeoutMs: number): Promise<WaitResult> {
  const limit = timeoutMs < Infinity ? ['--timeout', (timeoutMs / 1000).toFixed(3)] : [];
  const [result] = await queryJobsOn(node, ['wait', ...limit, name], waitResultSchema);
  return result!;
}

/** Returns the current state and exit status of a detached job of the local node. */
export function readResult(localNode: string, name: string): WaitResult {
  const state = readDetachedJob(name)?.state ?? { kind: 'unknown' };
  return { id: `${localNode}:${name}`, state: state.kind, status: exitStatusOf(state) };
}

function exitStatusOf(state: JobState): number | null {
  if (state.kind === 'running') return null;
  if (state.kind === 'unknown') return dshStatuses.lost;
  return state.kind === 'killed' ? 128 + state.signal : state.status;
}

/** Says on stderr what the exit status alone would not. */
export function explainResults(results: readonly WaitResult[]): void {
  for (const { id, state, status } of results) {
    if (state === 'running') say(`timed out waiting for ${id}, which is still running`);
    else if (state === 'unknown') {
      say(`${id}: exit status unknown: the machine was restarted, or the supervisor was killed`);
    } else if (state === 'not-started') say(`${id} never started; see dshctl logs ${id}`);
    else if (state === 'lost') say(`${id} was lost; see dshctl logs ${id}`);
    else if (status !== 0 && results.length > 1) say(`${id} failed with status ${status}`);
  }
}
