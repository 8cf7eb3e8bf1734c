/** Implements `dshctl rerun`, which makes finished jobs pending again under their old IDs. */
import * as v from 'valibot';
import { callJobService } from '../../system/job-client.ts';
import { exitStatuses } from '../exit-status.ts';
import { printJson, printLines, reportError, printDiagnostic } from '../output.ts';
import { formatJobId, type JobId } from './job-id.ts';
import { findOwnTasks } from './list.ts';
import { findLocalNodeName, queryJobsOn } from './submitting-node.ts';

/**
 * Reruns the given jobs, or with `failed` only their failed tasks. Without IDs, reruns all failed
 * tasks that were submitted in or below the current directory.
 * If one job cannot be rerun, the others still are.
 */
export async function rerun(
  ids: readonly JobId[],
  { failed = false, json = false },
): Promise<number> {
  const localNode = await findLocalNodeName(ids);
  const started = ids.length === 0 ? [...(await rerunFailed())] : [];
  let status: number = exitStatuses.success;
  for (const { node, job } of ids) {
    try {
      const isRemote = node && node !== localNode;
      const tasks = await (isRemote ? rerunRemote(node, job, failed) : rerunLocal(job, failed));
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

async function rerunRemote(node: string, job: string, isFailedOnly: boolean): Promise<string[]> {
  const args = ['rerun', ...(isFailedOnly ? ['--failed'] : []), job];
  return (await queryJobsOn(node, args, v.object({ id: v.string() }))).map(({ id }) => id);
}

async function rerunLocal(id: string, isFailedOnly: boolean): Promise<readonly string[]> {
  const change = isFailedOnly ? 'rerun-failed' : 'rerun';
  const started = await callJobService({ op: 'change', ids: [id], change });
  if (started.length > 0) return started;
  const { job, task } = (await findOwnTasks(id))[0]!;
  if (job.batch?.owner)
    throw new Error(`job ${id}: it needs the terminal of its srun; run srun again`);
  if (!isFailedOnly) throw new Error(`job ${id}: still ${task.state}`);
  printDiagnostic(`job ${id}: no task has failed`);
  return [];
}
