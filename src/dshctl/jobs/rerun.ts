/** Implements `dshctl rerun`, which runs detached jobs again exactly as they were submitted. */
import * as v from 'valibot';
import type { Result } from '../../core/result.ts';
import {
  type DetachedJob,
  dismiss,
  hasFailed,
  listDetachedJobs,
  readDetachedJob,
  readJobStrings,
  startDetached,
  undoDismissal,
  withSessionVariables,
} from '../../system/detached-jobs.ts';
import { exitStatuses } from '../exit-status.ts';
import { printJson, printLines, reportError, printDiagnostic } from '../output.ts';
import type { JobId } from './job-id.ts';
import { findLocalNodeName, queryJobsOn } from './submitting-node.ts';

/** One entry of the JSON output. */
type Rerun = v.InferOutput<typeof rerunSchema>;

const rerunSchema = v.object({ id: v.string(), rerunOf: v.string() });

/**
 * Reruns the given jobs. With `failed`, ignores `ids` and reruns all failed jobs that were started
 * in or below the current directory. If one job cannot be rerun, the others still are.
 */
export async function rerun(
  ids: readonly JobId[],
  { failed = false, json = false },
): Promise<number> {
  const localNode = await findLocalNodeName();
  const started: Rerun[] = [];
  let status: number = exitStatuses.success;
  for (const { node = localNode, job } of failed ? listFailed() : ids) {
    try {
      const id = await (node !== localNode
        ? rerunRemote(node, job)
        : failed
          ? claimAndRerun(job)
          : rerunLocal(job));
      if (id === undefined) continue;
      started.push({ id, rerunOf: `${node}:${job}` });
      if (!json) printLines([id]);
    } catch (error) {
      status = reportError(error);
    }
  }
  if (json) printJson({ jobs: started });
  return status;
}

function listFailed(): readonly JobId[] {
  const jobs = listDetachedJobs().filter(hasFailed).filter(wasStartedUnderCurrentDirectory);
  if (jobs.length === 0) printDiagnostic('no detached job has failed in this directory');
  return jobs.map(({ id }) => ({ node: undefined, job: id }));
}

function wasStartedUnderCurrentDirectory(job: DetachedJob): boolean {
  const [directory] = readJobStrings(job, 'directory');
  return `${directory}/`.startsWith(process.cwd().replace(/\/?$/, '/'));
}

async function rerunRemote(node: string, jobId: string): Promise<string | undefined> {
  const [started] = await queryJobsOn(node, ['rerun', jobId], rerunSchema);
  return started?.id;
}

/**
 * Claims a failed job and reruns it. Returns undefined if a concurrent `dshctl rerun --failed` has
 * claimed it first. The claim is made with `dismiss`, which atomically marks the job so that it no
 * longer counts as failed.
 */
function claimAndRerun(jobId: string): string | undefined {
  const job = readDetachedJob(jobId);
  if (!job || !dismiss(job)) return undefined;
  try {
    return rerunLocal(jobId);
  } catch (error) {
    undoDismissal(job);
    throw error;
  }
}

/**
 * Starts a job again, and returns the new job ID.
 *
 * @throws If the job does not exist or cannot be started.
 */
function rerunLocal(jobId: string): string {
  const job = readDetachedJob(jobId);
  if (!job) throw new Error(`job ${jobId}: no such detached job; see dshctl jobs --finished`);
  const started = resubmit(job);
  if (!started.ok) throw new Error(`job ${jobId}: ${started.reason}`);
  dismiss(job);
  return started.value;
}

function resubmit(job: DetachedJob): Result<string> {
  if (job.state.kind === 'running') return { ok: false, reason: 'still running' };
  // The file `call` holds the arguments of the original dsh invocation.
  const [argv, assignments] = [readJobStrings(job, 'call'), readJobStrings(job, 'environment')];
  const [directory] = readJobStrings(job, 'directory');
  if (directory === undefined || [...argv, ...assignments].join('').includes('\uFFFD')) {
    return { ok: false, reason: 'its command line is missing or is not UTF-8; start it manually' };
  }
  const environment = Object.fromEntries(
    assignments.map((each) => each.split(/=(.*)/s, 2)),
  ) as NodeJS.ProcessEnv;
  process.umask(readJobStrings(job, 'umask')[0] ?? '077');
  return startDetached(argv, directory, withSessionVariables(environment, process.env));
}
