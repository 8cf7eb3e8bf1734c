/**
 * Placement policies, which compute the cost of running one more job on a node. The lowest cost
 * wins, and ties are broken at random. `dshd --policy` selects a built-in policy or a user's
 * module.
 */
import { FAST_RTT_MS } from '../gossip/round-trips.ts';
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
  /**
   * The round-trip time to the node: the minimum of the last few seconds. 0 for the local node, and
   * for all nodes when the daemon responds on TCP port 8181 or 8282.
   */
  readonly rttMs: number;
  /** Whether the job can start without a login or a mount. Always true for the local node. */
  readonly isWarm: boolean;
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

/** Returns a policy whose cost is the sum of a load term, a memory term and a link term. */
function createPolicy(name: string, getLoad: (candidate: Candidate) => number): Policy {
  const loadTerm = (candidate: Candidate, { cpus }: JobResources): number =>
    loadCost(candidate, getLoad(candidate) + cpus);
  return {
    name,
    cost: (candidate, resources) =>
      loadTerm(candidate, resources) +
      memoryCost(candidate, resources.memoryBytes) +
      linkCost(candidate),
    terms: (candidate, resources) => ({
      load: loadTerm(candidate, resources),
      memory: memoryCost(candidate, resources.memoryBytes),
      link: linkCost(candidate),
    }),
  };
}

/**
 * Estimates the job's slowdown on the node: processes per CPU, including the job, scaled by the
 * node's weight and speed.
 */
function loadCost(candidate: Candidate, load: number): number {
  return (candidate.loadWeight * load) / (candidate.cpus * candidate.speed);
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

/** The load, in processes, that a cold node counts as having in addition to its own. */
const COLD_LOAD = 0.25;
/** Likewise for each doubling of the round-trip time beyond that of a fast link. */
const LOAD_PER_RTT_DOUBLING = 1 / 32;
const DISTANCE_LOAD_MAX = 0.25;

/**
 * Returns the cost of a cold or distant node, which is 0 for a warm node on a fast link. It is at
 * most that of half a process. So it decides between about equally loaded nodes, but a job that may
 * run for hours never shares a CPU to save a login.
 */
function linkCost(candidate: Candidate): number {
  const { rttMs, isWarm } = candidate;
  const doublings = rttMs > FAST_RTT_MS ? Math.log2(rttMs / FAST_RTT_MS) : 0;
  const distanceLoad = Math.min(DISTANCE_LOAD_MAX, LOAD_PER_RTT_DOUBLING * doublings);
  return loadCost(candidate, distanceLoad + (isWarm ? 0 : COLD_LOAD));
}
