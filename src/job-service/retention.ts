/** Erases the environments of old jobs, which may hold secrets. Only the user deletes a log. */
import { writeFileSync } from 'node:fs';
import * as v from 'valibot';
import { explainNeed, listPrerequisites } from '../core/detached/deletion.ts';
import { findTasks, formatId, isTaskFinished, type Job, listTasks } from '../core/detached/job.ts';
import { getLogDirectory } from '../clients/jobs/job-log.ts';
import { privatePaths } from '../installation/private-directory.ts';
import { readCache } from '../os/read-files.ts';
import { removeTree } from '../os/write-files.ts';
import type { JobStore } from './store.ts';

const RETENTION_MS = 30 * 86_400_000;

/**
 * Erases the environments of the jobs that finished 30 days ago, and deletes those of them that have
 * neither a log nor dependents.
 */
export function removeExpired(store: JobStore, nowMs: number): void {
  const cutoffMs = nowMs - RETENTION_MS;
  // Jobs with logs accumulate, so each call examines only those that have expired since the last.
  const path = `${privatePaths.jobs()}/expired`;
  store.commit();
  const expired = store.listFinishedBetween(readCache(v.number(), path) ?? 0, cutoffMs);
  if (expired.length > 0) {
    const needed = listPrerequisites(store.listUnfinished(), store.find);
    const isKept = (job: Job): boolean =>
      needed.has(job) || job.tasks.some(({ logBytes = 0 }) => logBytes > 0);
    eraseEnvironments(store, expired.filter(isKept).map(formatId));
    removeJobs(
      store,
      expired.filter((job) => !isKept(job)),
    );
    writeFileSync(path, String(cutoffMs));
  }

  for (const job of store.copies.values()) {
    if (job.copiedMs! < cutoffMs) store.removeCopy(job);
  }
  store.evictFinished();
  store.eraseDeleted();
}

/** Deletes jobs and their logs at the user's request. Returns for each ID why it was refused, or null. */
export function deleteJobs(store: JobStore, ids: readonly string[]): (string | null)[] {
  const prerequisites = listPrerequisites(store.listUnfinished(), store.find);
  const refusals = ids.map((id) => {
    const job = store.find(Number(id));
    if (!job) return `you have no detached job ${id}`;
    if (job.id !== Number(id)) return `job ${id} is a task of the array ${job.id}`;
    return explainNeed(job, prerequisites) ?? null;
  });
  const deleted = ids.filter((_, at) => refusals[at] === null);
  removeJobs(
    store,
    deleted.map((id) => store.find(Number(id))!),
  );
  store.eraseDeleted();
  return refusals;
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
