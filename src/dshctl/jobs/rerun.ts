/** `dshctl rerun`: runs detached jobs again, exactly as they were submitted. */
import * as v from 'valibot';
import type { Result } from '../../core/result.ts';
import {
  type DetachedJob,
  dismiss,
  hasFailed,
  listDetachedJobs,
  readDetachedJob,
  readWords,
  startDetached,
  undoDismissal,
  withLogin,
} from '../../system/detached-jobs.ts';
import { exitStatuses } from '../exit-status.ts';
import { printJson, printLines, reportError, say } from '../output.ts';
import type { JobId } from './job-id.ts';
import { findLocalNodeName, queryJobsOn } from './submitting-node.ts';

/** One entry of the JSON output. */
type Rerun = v.InferOutput<typeof rerunSchema>;

const rerunSchema = v.object({ id: v.string(), rerunOf: v.string() });

/** Reruns the given jobs, or with `failed` those that failed here. One failure does not stop the rest. */
export async function rerun(
  ids: readonly JobId[],
  { failed = false, json = false },
): Promise<number> {
  const localNode = await findLocalNodeName();
  const started: Rerun[] = [];
  let status: number = exitStatuses.done;
  for (const { node = localNode, job } of failed ? listFailed() : ids) {
    try {
      const id = await (node !== localNode
        ? rerunRemote(node, job)
        : failed
          ? rerunOnce(job)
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
  const jobs = listDetachedJobs().filter(hasFailed).filter(isFromHere);
  if (jobs.length === 0) say('no detached job has failed in this directory');
  return jobs.map(({ name }) => ({ node: undefined, job: name }));
}

function isFromHere(job: DetachedJob): boolean {
  const [directory] = readWords(job, 'directory');
  return `${directory}/`.startsWith(process.cwd().replace(/\/?$/, '/'));
}

async function rerunRemote(node: string, name: string): Promise<string | undefined> {
  const [started] = await queryJobsOn(node, ['rerun', name], rerunSchema);
  return started?.id;
}

/** Returns undefined if a concurrent `dshctl rerun --failed` has claimed the job. */
function rerunOnce(name: string): string | undefined {
  const job = readDetachedJob(name);
  if (!job || !dismiss(job)) return undefined;
  try {
    return rerunLocal(name);
  } catch (error) {
    undoDismissal(job);
    throw error;
  }
}

/** Returns the ID of the new job. Throws an Error of one line. */
function rerunLocal(name: string): string {
  const job = readDetachedJob(name);
  if (!job) throw new Error(`job ${name}: there is no such detached job; see dshctl jobs --ended`);
  const started = startAgain(job);
  if (!started.ok) throw new Error(`job ${name}: ${started.reason}`);
  dismiss(job);
  return started.value;
}

function startAgain(job: DetachedJob): Result<string> {
  if (job.state.kind === 'running') return { ok: false, reason: 'it has not ended' };
  const [call, variables] = [readWords(job, 'call'), readWords(job, 'environment')];
  const [directory] = readWords(job, 'directory');
  if (directory === undefined || [...call, ...variables].join('').includes('\uFFFD')) {
    return { ok: false, reason: 'its command line is lost or is not UTF-8; start it by hand' };
  }
  const environment = Object.fromEntries(
    variables.map((each) => each.split(/=(.*)/s, 2)),
  ) as NodeJS.ProcessEnv;
  process.umask(readWords(job, 'umask')[0] ?? '077');
  return startDetached(call, directory, withLogin(environment, process.env));
}
