/** Deletes old jobs and logs, so that they do not fill the disk. */
import { parseDependency } from '../core/detached/dependencies.ts';
import { findTasks, type Job, listTasks } from '../core/detached/job.ts';
import { getLogDirectory } from '../clients/jobs/job-log.ts';
import { removeTree } from '../os/write-files.ts';
import type { JobStore } from './store.ts';

const RETENTION_MS = 30 * 86_400_000;
const LOG_BYTES_MAX = 4 * 2 ** 30;
/**
 * The size above which a log is evicted first. A few verbose jobs must not displace the many short
 * logs that hold results.
 */
const LARGE_LOG_BYTES = 2 ** 20;

/** Deletes the jobs that finished 30 days ago and have no dependents, and the logs that exceed the limit. */
export function removeExpired(store: JobStore, nowMs: number): void {
  store.commit();
  removeExcessLogs(store);
  removeOldJobs(store, nowMs - RETENTION_MS);
  store.evictFinished();
  store.eraseDeleted();
}

function removeExcessLogs(store: JobStore): void {
  for (const number of store.listLogsBeyond(LOG_BYTES_MAX, LARGE_LOG_BYTES)) {
    const { job, task } = findTasks(String(number), store.find)[0]!;
    removeLog(number);
    store.update(job, { ...task, logBytes: 0, isLogIncomplete: true });
  }
}

function removeOldJobs(store: JobStore, cutoffMs: number): void {
  const conditions = store
    .listUnfinished()
    .flatMap(({ dependency }) => parseDependency(dependency)!);
  const needed = new Set(conditions.map(({ jobId }) => store.find(Number(jobId.split('_')[0]))));
  const expired = store.listFinishedBefore(cutoffMs).filter((job) => !needed.has(job));
  removeJobs(store, expired);

  for (const job of store.copies.values()) {
    if (job.copiedMs! < cutoffMs) store.removeCopy(job);
  }
}

/** Deletes jobs and their logs. */
export function removeJobs(store: JobStore, jobs: readonly Job[]): void {
  for (const { task } of listTasks(jobs)) removeLog(task.number);
  store.remove(jobs);
}

function removeLog(taskNumber: number): void {
  removeTree(getLogDirectory(taskNumber));
}
