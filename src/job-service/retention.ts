/** Deletes old jobs and logs, so that they do not fill the disk, and environments, which may hold secrets. */
import { parseDependency } from '../core/detached/dependencies.ts';
import { findTasks, isTaskFinished, type Job, listTasks } from '../core/detached/job.ts';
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

/** Matches the variables with which a job's daemon is found and started, in order to list the job. */
const KEPT_VARIABLE = /^(?:DSH_SOCKET|HOME|PATH)=/;

/** Erases the environments of jobs and copies. Their records and logs stay. */
export function eraseEnvironments(store: JobStore, ids: readonly string[]): void {
  const erase = (entries: readonly string[] = []): string[] =>
    entries.filter((entry) => KEPT_VARIABLE.test(entry));
  store.requestErasure();
  for (const id of ids) {
    const copy = store.copies.get(id);
    const job = copy ? undefined : findTasks(id, store.find)[0]?.job;
    if (copy?.source?.destination && !copy.tasks.every(isTaskFinished)) {
      // No poll may ever reach this job's host again.
      store.removeCopy(copy);
    } else if (copy?.source) {
      store.saveCopy({
        ...copy,
        source: { ...copy.source, environment: erase(copy.source.environment) },
      });
    } else if (job) {
      const launch = store.readLaunch(job);
      store.replaceLaunch(job, {
        ...launch,
        environment: erase(launch.environment),
        isErased: true,
      });
    }
  }
  store.eraseDeleted();
}

function removeLog(taskNumber: number): void {
  removeTree(getLogDirectory(taskNumber));
}
