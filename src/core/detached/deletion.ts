/** Decides whether a job and its logs may be deleted. */
import { parseJobNumber } from './job-id.ts';
import { parseDependency } from './dependencies.ts';
import { isTaskFinished, type Job, type JobFinder } from './job.ts';

/** Returns the jobs for which one of the `unfinished` ones waits. */
export function listPrerequisites(
  unfinished: readonly Job[],
  findJob: JobFinder,
): Set<Job | undefined> {
  const conditions = unfinished.flatMap(({ dependency }) => parseDependency(dependency)!);
  return new Set(conditions.map(({ jobId }) => findJob(parseJobNumber(jobId))));
}

/** Returns why a job is still needed, if it is. */
export function explainNeed(
  job: Job,
  prerequisites: ReadonlySet<Job | undefined>,
): string | undefined {
  if (!job.tasks.every(isTaskFinished)) {
    return `job ${job.id} has not finished; wait for it or cancel it first`;
  }
  return prerequisites.has(job) ? `another job still waits for job ${job.id}` : undefined;
}
