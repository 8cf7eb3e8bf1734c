/** Parses job IDs as users write them: `41`, `41_4`, `f17`, `newton:41` or `ben/41`. */
import { JOB_ID_PATTERN } from './job.ts';

/** A job ID, split into its parts. */
export interface JobId {
  /** The owner, if that is another user. Each user numbers their own detached jobs. */
  readonly user?: string | undefined;
  /** The node from which the job was submitted; undefined for the local node. */
  readonly node: string | undefined;
  /** The ID on that node. */
  readonly job: string;
}

/**
 * Captures a user, the node, a user again, and the rest. `ben/newton:41` is a job that ben has handed
 * over, and `newton:ben/41` is the same job in the list of newton.
 */
const PARTS_PATTERN = /^(?:([^\s/:]+)\/)?(?:([\p{L}\p{N}_.:@-]+):)?(?:([^\s/:]+)\/)?(.*)$/u;
/** Matches the `_4` of `my_node:41_4`, but no part of the name of a node or a user. */
const TASK_SUFFIX_PATTERN = /_[^_:/]*$/;
const FOREGROUND_ID_PATTERN = /^f\d{1,15}$/;

/** Parses a job ID, or returns undefined. A node name may contain colons, as IPv6 addresses do. */
export function parseJobId(text: string): JobId | undefined {
  const [, outerUser, node, user = outerUser, job = ''] = PARTS_PATTERN.exec(text) ?? [];
  const isValid = FOREGROUND_ID_PATTERN.test(job) || JOB_ID_PATTERN.test(job);
  return isValid ? { user, node, job } : undefined;
}

/** Formats a job ID in the syntax that `parseJobId` reads. */
export function formatJobId(id: JobId): string {
  return `${getIdPrefix(id)}${id.job}`;
}

/**
 * Returns what precedes the number in an ID, such as `newton:`. Every ID that is printed about that
 * job gets the same prefix, so that it is valid where the user has typed the command.
 */
export function getIdPrefix({ user, node }: Omit<JobId, 'job'>): string {
  return `${node === undefined ? '' : `${node}:`}${user === undefined ? '' : `${user}/`}`;
}

/** Returns the ID of a task's array, or an ID that has no task as it is. */
export function withoutTaskSuffix(id: string): string {
  return id.replace(TASK_SUFFIX_PATTERN, '');
}

/** Returns the job that has a task, or an ID that has no task as it is. */
export function toWholeJob(id: JobId): JobId {
  return { ...id, job: withoutTaskSuffix(id.job) };
}

/** Returns whether an ID selects only some tasks of an array. */
export function isTaskId({ job }: JobId): boolean {
  return JOB_ID_PATTERN.test(job) && job !== withoutTaskSuffix(job);
}

/** Returns the 41 of `newton:41_4`, or NaN for a name or a foreground job. */
export function parseJobNumber(text: string): number {
  return Number(withoutTaskSuffix(parseJobId(text)?.job ?? 'NaN'));
}
