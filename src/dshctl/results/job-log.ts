/** Inspects and deletes the jobs of the local job service with their logs, for `dshctl clean`. */
import { existsSync } from 'node:fs';
import { callJobService } from '../../clients/jobs/job-client.ts';
import { measureLog } from '../../clients/jobs/job-log.ts';
import { explainNeed, listPrerequisites } from '../../core/detached/deletion.ts';
import { isTaskFinished, type Job } from '../../core/detached/job.ts';
import { TARGET_NODE_VARIABLE } from '../../core/names.ts';
import { isInSnapshot } from '../../core/text/snapshot-path.ts';
import { batchCalls } from './batch-calls.ts';
import type { Inspection, Removal, StoredItem } from './stored-item.ts';

/**
 * Returns the jobs that have a log. One that runs in a snapshot keeps it for the fetch.
 *
 * @param isForCaller Whether to list only the jobs that were handed over to this node.
 */
export async function listLogs(isForCaller = false): Promise<StoredItem[]> {
  const { jobs, inspect } = await loadJobs();
  return jobs
    .filter(({ directory }) => (isInSnapshot(directory) ? !existsSync(directory) : !isForCaller))
    .map((job) => ({ id: String(job.id), inspection: inspect(job) }))
    .filter(({ inspection }) => inspection.bytes > 0)
    .map(({ id, inspection }) => ({ ...openLog(id), inspect: () => inspection }));
}

/** Returns the log of the job that has an ID. */
export function openLog(id: string): StoredItem {
  return { kind: 'log', name: id, inspect: () => inspectLog(id), remove: () => removeLog(id) };
}

const inspectJob = batchCalls(async (ids: readonly string[]) => {
  const { jobs, inspect } = await loadJobs();
  const byId = new Map(jobs.map((job) => [String(job.id), job]));
  return ids.map((id) => (byId.has(id) ? inspect(byId.get(id)!) : undefined));
});

const deleteJob = batchCalls((ids: readonly string[]) => callJobService({ op: 'delete', ids }));

async function inspectLog(id: string): Promise<Inspection> {
  const inspection = await inspectJob(id);
  if (!inspection) throw new Error(`you have no detached job ${id}`);
  return inspection;
}

async function removeLog(id: string): Promise<Removal> {
  const obstacle = process.env[TARGET_NODE_VARIABLE] && (await inspectLog(id)).obstacle;
  if (obstacle) throw new Error(obstacle);
  const refusal = await deleteJob(id);
  // Without a job store, the response is empty.
  if (refusal !== null) throw new Error(refusal ?? `you have no detached job ${id}`);
  return { isDeleted: true, lines: [`deleted job ${id} and its log`] };
}

async function loadJobs(): Promise<{ jobs: readonly Job[]; inspect: (job: Job) => Inspection }> {
  const jobs = await callJobService({ op: 'list', sinceMs: 0 });
  const byId = new Map(jobs.map((job) => [job.id, job]));
  const unfinished = jobs.filter(({ tasks }) => !tasks.every(isTaskFinished));
  const prerequisites = listPrerequisites(unfinished, (id) => byId.get(id));
  const inspect = (job: Job): Inspection => ({
    bytes: job.tasks.reduce((sum, task) => sum + (task.logBytes ?? measureLog(task.number)), 0),
    usedMs: job.tasks.reduce((latest, task) => Math.max(latest, task.finishedMs ?? Date.now()), 0),
    obstacle: explainNeed(job, prerequisites) ?? explainSnapshot(job),
  });
  return { jobs, inspect };
}

/** Keeps a machine that has no record of a snapshot from deleting the job through which it is fetched. */
function explainSnapshot({ id, directory }: Job): string | undefined {
  const isForCaller = Boolean(process.env[TARGET_NODE_VARIABLE]);
  if (!isForCaller || !isInSnapshot(directory) || !existsSync(directory)) return undefined;
  return `job ${id} still has its snapshot in ${directory}, of which this machine has no record; clean it where it was submitted`;
}
