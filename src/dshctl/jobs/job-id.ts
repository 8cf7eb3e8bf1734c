/** Job IDs as users write them: `17`, `d3`, `newton:17` or `newton:d3`. */

export interface JobId {
  /** The node from which the job was submitted; undefined for the local node. */
  readonly node: string | undefined;
  /** The ID on that node: `17` or `d3`. */
  readonly job: string;
}

/** Returns undefined if the text is not a job ID. A node name may contain colons, as IPv6 addresses do. */
export function parseJobId(text: string): JobId | undefined {
  const [, node, job] = /^(?:([\p{L}\p{N}_.:-]+):)?(d?\d{1,15})$/u.exec(text) ?? [];
  return job === undefined ? undefined : { node, job };
}

/** Returns true for `d3`, and false for the plain number that dshd gives a foreground job. */
export function isDetached(job: string): boolean {
  return job.startsWith('d');
}
