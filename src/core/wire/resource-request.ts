/** Resource requests, and the pending requests that represent jobs in a node's queue. */
import type { JobConstraints } from './constraints.ts';

/** The resources that a job needs from one node, all at the same time. */
export interface ResourceRequest extends Pick<JobConstraints, 'cpus' | 'memoryBytes'> {
  /**
   * Whether the job starts even if its CPUs are busy: it borrows its parent's, or has only
   * requested GPUs.
   */
  readonly skipsCpuWait?: true;
  /** Whether the job waits for all CPUs of a node. */
  readonly isExclusive?: true;
  readonly gpus: number;
  /** The memory that each GPU must have. */
  readonly gpuMemoryBytes: number;
  /** Whether the job reserves only `gpuMemoryBytes` of one GPU, which it shares with other jobs. */
  readonly isFractional?: true;
}

/** The resource request of a pending job, as the job's dispatcher announces it to a node. */
export interface PendingRequest {
  /** The ID that the dispatcher gave the job. */
  readonly job: number;
  readonly resources: ResourceRequest;
  /**
   * The time since the job's submission, which orders the jobs of one account. Sending a duration
   * instead of a time avoids comparing the clocks of two nodes.
   */
  readonly waitedMs: number;
  /**
   * True if the job has a _claim_ on the receiving node. As other jobs finish, the node must then
   * set their resources aside until this job fits.
   */
  readonly hasClaim: boolean;
  /** The ID of the job's account (`../admission/accounts.ts`). */
  readonly account: number;
  /** The GPUs or CPUs that the account holds through this dispatcher, on all nodes. */
  readonly held: number;
  /** How long the account has waited for its turn. */
  readonly accountWaitedMs: number;
}

/**
 * The scale of an account's holdings in a packet. Holdings are multiples of 1 / HELD_SCALE, so that
 * equal ones are still equal after a packet.
 */
export const HELD_SCALE = 1024;

/** Extracts the resource request from a job's constraints. */
export function toResourceRequest({
  cpus,
  memoryBytes,
  isExclusive,
  wait,
}: JobConstraints): ResourceRequest {
  return {
    cpus,
    memoryBytes,
    gpus: wait?.gpus ?? 0,
    gpuMemoryBytes: wait?.gpuMemoryBytes ?? 0,
    ...(wait?.isFractional && { isFractional: true }),
    ...(wait?.skipsCpuWait && { skipsCpuWait: true }),
    ...(isExclusive && { isExclusive }),
  };
}

/**
 * Returns whether a request may have to wait for several jobs to finish before it fits. A request
 * that is not large fits as soon as one CPU or GPU is released.
 */
export function isLarge({ cpus, memoryBytes, gpus, isExclusive }: ResourceRequest): boolean {
  return gpus > 1 || cpus > 1 || memoryBytes > 0 || isExclusive === true;
}

/**
 * Identifies the loan from which a job has borrowed its CPUs, if it has (`../queue/nested-jobs.ts`). Each parent
 * has its own. The children that are larger than their parents share one for each depth of nesting.
 */
export function getLender({ cpus, wait }: JobConstraints): string | undefined {
  if (!wait?.skipsCpuWait || !wait.parent) return undefined;
  const { parent } = wait;
  return cpus <= parent.cpus ? parent.id : `depth ${parent.depth}`;
}
