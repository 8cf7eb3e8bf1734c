/**
 * Placement policies, which compute the cost of running one more job on a node. The lowest cost
 * wins, and ties are broken at random. `dshd --policy` selects a built-in policy or a user's
 * module.
 */
import { FAST_RTT_MS } from '../fast-link.ts';
import type { Candidate, Cost, JobResources } from '../placement-policy.ts';
import type { DaemonPolicy } from '../state/placement-state.ts';

/**
 * The built-in policies: `fresh` uses dsh's one-second load average, and `loadavg` uses the
 * kernel's.
 */
export const builtinPolicies: { readonly [name: string]: DaemonPolicy } = {
  fresh: createPolicy('fresh', ({ load }) => load),
  loadavg: createPolicy('loadavg', ({ loadavg }) => loadavg),
};

/** Returns a policy whose cost is the sum of `computeTerms`, for the load including the link's. */
function createPolicy(name: string, getLoad: (candidate: Candidate) => number): DaemonPolicy {
  const cost: Cost = (candidate, resources) =>
    sumTerms(computeTerms(candidate, resources, getLoad(candidate) + getLinkLoad(candidate)));
  return {
    name,
    cost,
    // As in the original dsh, the weight multiplies the load even on a node with free CPUs, so that
    // consecutive queries rotate in proportion to the weights.
    classicCost(candidate, resources) {
      const idleCpuCost = cost({ ...candidate, cpus: 1, load: 0, loadavg: 0 }, resources);
      return (idleCpuCost * (getLoad(candidate) + 1)) / candidate.cpus;
    },
    terms(candidate, resources) {
      const terms = computeTerms(candidate, resources, getLoad(candidate));
      const { gpus, ...others } = terms;
      return {
        ...others,
        ...(gpus > 0 && { gpus }),
        link: cost(candidate, resources) - sumTerms(terms),
      };
    },
  };
}

/**
 * The discounts for each doubling of a node's idle CPUs and free memory. These fractions of the run
 * time are small, so that they decide only between about equal nodes.
 */
const DISCOUNT_PER_CPU_DOUBLING = 0.01;
const DISCOUNT_PER_MEMORY_DOUBLING = 0.0025;
/**
 * The surcharge for each free GPU, as a fraction of the run time. It packs GPU jobs (best fit), so
 * that a large one finds enough GPUs on another node.
 */
const SURCHARGE_PER_FREE_GPU = 0.01;
/** The surcharge for a node on which a command that may want a GPU would see none. */
const SURCHARGE_FOR_HIDDEN_GPUS = 0.03;
const GIBIBYTE = 2 ** 30;

type CostTerms = Readonly<Record<'time' | 'idle' | 'memory' | 'gpus', number>>;

/**
 * Returns the job's expected run `time`, relative to an idle node of speed 1, and the tie-breakers.
 * Idle CPUs and free memory do not make a job faster, but it may use more than it has requested.
 */
function computeTerms(node: Candidate, job: JobResources, load: number): CostTerms {
  const slowdown = estimateSlowdown(node.cpus, load, Math.max(1, job.cpus));
  const time = (slowdown * node.loadWeight) / node.speed;
  const freeGibibytes = (node.memoryWeight * (node.freeBytes - job.memoryBytes)) / GIBIBYTE;
  return {
    time,
    idle: -time * DISCOUNT_PER_CPU_DOUBLING * countDoublings(node.cpus - load),
    memory: -time * DISCOUNT_PER_MEMORY_DOUBLING * countDoublings(freeGibibytes),
    gpus:
      time * (node.hidesGpus ? SURCHARGE_FOR_HIDDEN_GPUS : SURCHARGE_PER_FREE_GPU * node.freeGpus),
  };
}

/**
 * Returns 1 if the job's processes get CPUs of their own. Otherwise, the slowdown that they cause to
 * others counts too. Without that, jobs would crowd onto a fast node until it is as slow as the rest.
 */
function estimateSlowdown(cpus: number, load: number, processes: number): number {
  const sumDelays = (count: number): number => count * Math.max(0, count / cpus - 1);
  return 1 + (sumDelays(load + processes) - sumDelays(load)) / processes;
}

function countDoublings(amount: number): number {
  return Math.log2(1 + Math.max(0, amount));
}

function sumTerms({ time, idle, memory, gpus }: CostTerms): number {
  return time + idle + memory + gpus;
}

/** The load, in processes, that a cold node counts as having in addition to its own. */
const COLD_LOAD = 1 / 8;
/** The load that is added for each doubling of the round-trip time beyond that of a fast link. */
const LOAD_PER_RTT_DOUBLING = 1 / 64;
const DISTANCE_LOAD_MAX = 1 / 8;

/**
 * Returns the load that a cold or distant node counts as having, at most a quarter of a process. So
 * it decides between equally loaded nodes, but a job that may run for hours never shares a CPU to
 * save a login.
 */
function getLinkLoad({ rttMs, isWarm }: Candidate): number {
  const doublings = rttMs > FAST_RTT_MS ? Math.log2(rttMs / FAST_RTT_MS) : 0;
  const distanceLoad = Math.min(DISTANCE_LOAD_MAX, LOAD_PER_RTT_DOUBLING * doublings);
  return distanceLoad + (isWarm ? 0 : COLD_LOAD);
}
