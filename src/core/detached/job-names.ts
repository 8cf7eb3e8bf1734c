/** Finds jobs by their `--name`, which users may give wherever a job ID is expected. */
import { formatNames } from '../text/name-list.ts';
import { formatId, isTaskFinished, type Job } from './job.ts';

/** Returns the jobs that have a name, newest first. */
export function findNamedJobs(jobs: readonly Job[], name: string): Job[] {
  return sortNewestFirst(jobs.filter((job) => job.name === name));
}

/** Sorts jobs by the time of their submission, as the local clock has measured it. */
export function sortNewestFirst(jobs: readonly Job[]): Job[] {
  const getMs = ({ source, submittedMs }: Job): number => source?.submittedMs ?? submittedMs;
  return jobs.toSorted((a, b) => getMs(b) - getMs(a) || b.id - a.id);
}

/**
 * Returns the error message for a name that several jobs have. It lists the unfinished ones first.
 *
 * @param prefix Precedes each ID, as `newton:` does.
 */
export function describeAmbiguity(name: string, jobs: readonly Job[], prefix = ''): string {
  const isFinished = ({ tasks }: Job): boolean => tasks.every(isTaskFinished);
  const candidates = jobs
    .toSorted((a, b) => Number(isFinished(a)) - Number(isFinished(b)))
    .map((job) => `${prefix}${formatId(job)} (${describeState(job)})`);
  return `${jobs.length} jobs are named ${name}: ${formatNames(candidates)}; use an ID`;
}

function describeState({ tasks }: Job): string {
  if (tasks.every(isTaskFinished)) return 'finished';
  return tasks.some(({ state }) => state === 'running') ? 'running' : 'pending';
}
