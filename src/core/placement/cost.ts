/**
 * What one more job costs on a node. The lowest cost wins, and ties are broken at random. A policy says
 * how it is computed: `fresh`, or a module of the user (`dshd --policy FILE`).
 */
import type { Wishes } from '../wire/constraints.ts';

/** A node as a policy sees it. */
export interface Candidate {
  readonly name: string;
  readonly tags: readonly string[];
  /** Runnable processes, averaged over a second, including jobs on their way to the node. */
  readonly load: number;
  /** The kernel's one-minute load average, with reservations. */
  readonly loadavg: number;
  readonly cpus: number;
  readonly speed: number;
  readonly freeBytes: number;
  readonly totalBytes: number;
  /** Live jobs of dsh on it. */
  readonly jobs: number;
  readonly loadWeight: number;
  readonly memoryWeight: number;
  /** Time since the metrics were measured. */
  readonly ageMs: number;
  /** This is the node whose daemon makes the choice. */
  readonly self: boolean;
}

export interface Policy {
  readonly name: string;
  /** Cost of one more job on this node; NaN or Infinity: do not use it. */
  cost(candidate: Candidate, wishes: Needs): number;
  /** The parts of the cost, to explain a choice. */
  terms?(candidate: Candidate, wishes: Needs): { readonly [name: string]: number };
}

export type Needs = Pick<Wishes, 'cpus' | 'memoryBytes'>;

export const builtinPolicies: { readonly [name: string]: Policy } = {
  fresh: createPricing('fresh', ({ load }) => load),
  loadavg: createPricing('loadavg', ({ loadavg }) => loadavg),
};

/** The cost is a price for load plus a price for memory. */
function createPricing(name: string, loadOf: (candidate: Candidate) => number): Policy {
  const price = (candidate: Candidate, needs: Needs): number =>
    loadPrice(candidate, loadOf(candidate), needs.cpus);
  return {
    name,
    cost: (candidate, needs) => price(candidate, needs) + memoryPrice(candidate, needs.memoryBytes),
    terms: (candidate, needs) => ({
      load: price(candidate, needs),
      memory: memoryPrice(candidate, needs.memoryBytes),
    }),
  };
}

/**
 * How much slower than alone the job will run: processes per CPU, including the job, times the
 * weight.
 */
function loadPrice(candidate: Candidate, load: number, cpus: number): number {
  return (candidate.loadWeight * (load + cpus)) / (candidate.cpus * candidate.speed);
}

/**
 * Doubles with each further tenth of the memory in use; full memory costs as much as one job per
 * CPU. This is the opportunity cost of Amir et al., TPDS 2000. A higher weight means faster
 * memory, as on the original's page, and so a lower price.
 */
function memoryPrice(candidate: Candidate, neededBytes: number): number {
  const used = 1 - (candidate.freeBytes - neededBytes) / candidate.totalBytes;
  return 2 ** (10 * (used - 1)) / candidate.memoryWeight;
}
