/** Derives the ID and the state of a job, for the daemon and for every view of the job list. */
import type { JobReport } from '../wire/control-report.ts';

/** Adds the state to a report, and the ID of a foreground job if the report has none. */
export function completeReport(report: Omit<JobReport, 'id' | 'state'>): JobReport {
  return { id: `f${report.job}`, state: deriveState(report), ...report };
}

function deriveState(report: Omit<JobReport, 'id' | 'state'>): JobReport['state'] {
  const { node, finishedSecondsAgo, outcome } = report;
  if (finishedSecondsAgo === undefined) return node === '' ? 'pending' : 'running';
  if (outcome === undefined) return 'finished';
  if (outcome === 'canceled') return 'canceled';
  return outcome === '0' ? 'succeeded' : 'failed';
}

/** Returns whether a job has finished, as opposed to being pending or running. */
export function isFinished({ state }: Pick<JobReport, 'state'>): boolean {
  return state !== 'pending' && state !== 'running';
}

/** Returns whether a job is a foreground command, as opposed to a detached job. */
export function isForeground({ id }: Pick<JobReport, 'id'>): boolean {
  return /^f\d+$/.test(id);
}

/** Returns a key that is unique in a daemon's job list, where each user has their own job IDs. */
export function jobKey({ user, id }: Pick<JobReport, 'user' | 'id'>): string {
  return `${user}/${id}`;
}

/**
 * Returns a job as `viewer` must see it in order to type its IDs. Each user numbers their own
 * detached jobs, so those of other users get their owner as a prefix, as in `ben/41`.
 *
 * @param viewer The user who reads the ID. If that is unknown, every detached job gets the prefix.
 */
export function qualifyForViewer<Job extends JobReport>(job: Job, viewer: string | undefined): Job {
  return isForeground(job) || job.user === viewer ? job : prefixJobIds(job, `${job.user}/`);
}

/** Returns whether a job's ID includes its user, as `ben/41` does. */
export function hasUserPrefix({ id }: Pick<JobReport, 'id'>): boolean {
  return id.includes('/');
}

/** Puts a prefix such as `newton:` before a job's ID, and before the IDs in its reason. */
export function prefixJobIds<Job extends Pick<JobReport, 'id' | 'reason'>>(
  job: Job,
  prefix: string,
): Job {
  const reason = job.reason && prefixIdsInReason(job.reason, prefix);
  return { ...job, id: `${prefix}${job.id}`, reason };
}

/**
 * Matches the start of each ID in the reasons that name jobs: `job 17 is`, `waiting for job 17` and
 * a dependency such as `afterok:1:2_3`.
 */
const REASON_ID_PATTERN =
  /(?<=^(?:waiting for )?job |\bafter[a-z]*(?::(?:[^\s:,]+\/)?[\d_*]+)*:)(?=(?:[^\s:,]+\/)?f?\d)/g;

/** Puts a prefix before the IDs in the reason why a job is pending or has failed. */
export function prefixIdsInReason(reason: string, prefix: string): string {
  return reason.replaceAll(REASON_ID_PATTERN, () => prefix);
}

/** Counts the jobs in a state, including each task of an array. */
export function countJobs(jobs: readonly JobReport[], state: JobReport['state']): number {
  const matching = jobs.filter((job) => job.state === state);
  return matching.reduce((sum, { taskCount = 1 }) => sum + taskCount, 0);
}

/** Returns how long a job has run, or if it has not started, how long it has waited. */
export function elapsedSeconds(job: JobReport): number {
  const { placedSecondsAgo, startedSecondsAgo = placedSecondsAgo, finishedSecondsAgo = 0 } = job;
  // A short foreground command reports its start only when it finishes.
  const isStartLate = isForeground(job) && startedSecondsAgo === finishedSecondsAgo;
  return Math.max(0, (isStartLate ? placedSecondsAgo : startedSecondsAgo) - finishedSecondsAgo);
}

/** Returns a report as it would be `seconds` later. */
export function ageReport(report: JobReport, seconds: number): JobReport {
  const aged = { ...report };
  for (const field of ageFields) {
    if (aged[field] !== undefined) aged[field] += seconds;
  }
  return aged;
}

const ageFields = [
  'placedSecondsAgo',
  'startedSecondsAgo',
  'disconnectedSecondsAgo',
  'finishedSecondsAgo',
] as const;

/**
 * Returns a job as other users see it. They get only the program of a finished one, because `ps`
 * would no longer show its arguments either.
 */
export function hideArguments(job: JobReport): JobReport {
  return isFinished(job) ? { ...job, command: job.command.split(/[\s=]/)[0]! } : job;
}
