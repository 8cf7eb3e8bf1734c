/**
 * Placement policies, which compute the cost of running one more job on a node. The lowest cost
 * wins, and ties are broken at random. `dshd --policy` selects a built-in policy or a user's
 * module.
 */
import type { JobConstraints } from '../wire/constraints.ts';

/** A node as a policy sees it. `types/policy.d.ts` publishes the same type. */
export interface Candidate {
  readonly name: string;
  readonly tags: readonly string[];
  /** Runnable processes, averaged over a second, including jobs that are about to start. */
  readonly load: number;
  /** The kernel's one-minute load average, plus the node's reservations. */
  readonly loadavg: number;
  readonly cpus: number;
  /** The node's relative CPU speed, from the cluster file. */
  readonly speed: number;
  readonly freeBytes: number;
  readonly totalBytes: number;
  /** The number of dsh jobs on the node. */
  readonly jobs: number;
  /** From the cluster file. A higher value makes the node's load cost more. */
  readonly loadWeight: number;
  /** From the cluster file. A higher value makes the node's memory cost less. */
  readonly memoryWeight: number;
  /** Time since the metrics were measured. */
  readonly ageMs: number;
  /** True for the local node, whose daemon is placing the job. */
  readonly self: boolean;
}

/** A rule that ranks the nodes for a job. */
export interface Policy {
  readonly name: string;
  /** Returns the cost of one more job on the node. NaN or Infinity excludes the node. */
  cost(candidate: Candidate, resources: JobResources): number;
  /** Returns the named terms of the cost, to explain a decision. */
  terms?(candidate: Candidate, resources: JobResources): { readonly [name: string]: number };
}

/** The resources that a job requests, as a policy sees them. */
export type JobResources = Pick<JobConstraints, 'cpus' | 'memoryBytes'>;

/**
 * The built-in policies: `fresh` uses dsh's one-second load average, and `loadavg` uses the
 * kernel's.
 */
export const builtinPolicies: { readonly [name: string]: Policy } = {
  fresh: createPolicy('fresh', ({ load }) => load),
  loadavg: createPolicy('loadavg', ({ loadavg }) => loadavg),
};

/** Returns a policy whose cost is a load term plus a memory term. */
function createPolicy(name: string, getLoad: (candidate: Candidate) => number): Policy {
  const loadTerm = (candidate: Candidate, resources: JobResources): number =>
    loadCost(candidate, getLoad(candidate), resources.cpus);
  return {
    name,
    cost: (candidate, resources) =>
      loadTerm(candidate, resources) + memoryCost(candidate, resources.memoryBytes),
    terms: (candidate, resources) => ({
      load: loadTerm(candidate, resources),
      memory: memoryCost(candidate, resources.memoryBytes),
    }),
  };
}

/**
 * Estimates the job's slowdown on the node: processes per CPU, including the job, scaled by the
 * node's weight and speed.
 */
function loadCost(candidate: Candidate, load: number, cpus: number): number {
  return (candidate.loadWeight * (load + cpus)) / (candidate.cpus * candidate.speed);
}

/**
 * Returns the opportunity cost of the job's memory. The cost doubles with each additional tenth of
 * the node's memory in use. With default weights, full memory costs 1, which is as much as a load
 * of one process per CPU. As in the original dsh, a higher `memoryWeight` means faster memory and
 * so a lower cost.
 *
 * @see Amir et al., "An Opportunity Cost Approach for Job Assignment in a Scalable Computing
 *   Cluster", IEEE TPDS, 2000.
 */
function memoryCost(candidate: Candidate, requestedBytes: number): number {
  const usedFraction = 1 - (candidate.freeBytes - requestedBytes) / candidate.totalBytes;
  return 2 ** (10 * (usedFraction - 1)) / candidate.memoryWeight;
}
