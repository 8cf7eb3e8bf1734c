/** Parses job IDs as users write them: `41`, `41_4`, `f17` or `newton:41`. */
import { JOB_ID_PATTERN } from '../../core/detached/job.ts';

/** A job ID, split into its node and the ID on that node. */
export interface JobId {
  /** The node from which the job was submitted; undefined for the local node. */
  readonly node: string | undefined;
  readonly job: string;
}

const NODE_AND_JOB_PATTERN = /^(?:([\p{L}\p{N}_.:-]+):)?(.*)$/u;
const FOREGROUND_ID_PATTERN = /^f\d{1,15}$/;

/** Parses a job ID, or returns undefined. A node name may contain colons, as IPv6 addresses do. */
export function parseJobId(text: string): JobId | undefined {
  const [, node, job = ''] = NODE_AND_JOB_PATTERN.exec(text) ?? [];
  return FOREGROUND_ID_PATTERN.test(job) || JOB_ID_PATTERN.test(job) ? { node, job } : undefined;
}

/** The inverse of `parseJobId`. */
export function formatJobId({ node, job }: JobId): string {
  return node === undefined ? job : `${node}:${job}`;
}
