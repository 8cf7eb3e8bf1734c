/** Parses job IDs as users write them: `17`, `d3`, `newton:17` or `newton:d3`. */

/** A job ID, split into its node and the ID on that node. */
export interface JobId {
  /** The node from which the job was submitted; undefined for the local node. */
  readonly node: string | undefined;
  /** The ID on that node: `17` or `d3`. */
  readonly job: string;
}

/** Parses a job ID, or returns undefined. A node name may contain colons, as IPv6 addresses do. */
export function parseJobId(text: string): JobId | undefined {
  const [, node, job] = /^(?:([\p{L}\p{N}_.:-]+):)?(d?\d{1,15})$/u.exec(text) ?? [];
  return job === undefined ? undefined : { node, job };
}

/**
 * Returns whether an ID belongs to a detached job, such as `d3`. A foreground job's ID is a plain
 * number.
 */
export function isDetached(job: string): boolean {
  return job.startsWith('d');
}
