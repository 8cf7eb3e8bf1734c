/** Implements `dshctl rerun`, which makes finished jobs pending again under their old IDs. */
import * as v from 'valibot';
import { callJobService } from '../../system/job-client.ts';
import { exitStatuses } from '../exit-status.ts';
import { printJson, printLines, reportError, printDiagnostic } from '../output.ts';
import { formatJobId, type JobId } from './job-id.ts';
import { findOwnTasks } from './list.ts';
import { findLocalNodeName, queryJobsOn } from './submitting-node.ts';

/**
 * Reruns the given jobs, or with `failed` all failed tasks that were submitted in or below the
 * current directory. If one job cannot be rerun, the others still are.
 */
export async function rerun(
  ids: readonly JobId[],
  { failed = false, json = false },
): Promise<number> {
  const localNode = await findLocalNodeName(ids);
  const started = failed ? [...(await rerunFailed())] : [];
  let status: number = exitStatuses.success;
  for (const { node, job } of ids) {
    try {
      const tasks = await (node && node !== localNode ? rerunRemote(node, job) : rerunLocal(job));
      started.push(...tasks.map((id) => formatJobId({ node, job: id })));
    } catch (error) {
      status = reportError(error);
    }
  }
  if (json) printJson({ jobs: started.map((id) => ({ id })) });
  else printLines(started);
  return status;
}

async function rerunFailed(): Promise<readonly string[]> {
  const jobs = await callJobService({ op: 'list', sinceMs: 0 });
  const prefix = process.cwd().replace(/\/?$/, '/');
  const ids = jobs
    .filter(({ directory }) => `${directory}/`.startsWith(prefix))
    .map(({ id }) => String(id));
  const started = await callJobService({ op: 'change', ids, change: 'rerun-failed' });
  if (started.length === 0) printDiagnostic('no detached job has failed in this directory');
  return started;
}

async function rerunRemote(node: string, job: string): Promise<readonly string[]> {
  return (await queryJobsOn(node, ['rerun', job], v.object({ id: v.string() }))).map(
    ({ id }) => id,
  );
}

async function rerunLocal(id: string): Promise<readonly string[]> {
  const started = await callJobService({ op: 'change', ids: [id], change: 'rerun' });
  if (started.length > 0) return started;
  const { job, task } = (await findOwnTasks(id))[0]!;
  throw new Error(
    `job ${id}: ${job.batch?.owner ? 'it needs the terminal of its srun; run srun again' : `still ${task.state}`}`,
  );
}
