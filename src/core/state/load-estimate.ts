/**
 * Estimates a node's load: a moving average of its run queue, plus a correction for the jobs that
 * the average does not reflect yet. A job is live from its reservation until it finishes.
 *
 * Let r be an exponential moving average of the run queue with time constant tau. A CPU-bound job
 * that started at t_j contributes 1 - e^(-(t-t_j)/tau) to r. With e_j as the time at which a job
 * finished,
 *
 *     n(t) = r(t) + sum over live jobs      e^(-(t-t_j)/tau)
 *                 - sum over finished jobs (1 - e^(-(e_j-t_j)/tau)) e^(-(t-e_j)/tau)
 *
 * counts each job as exactly 1 from its reservation until it finishes: there is no gap before r
 * reflects it, no double counting, and no residue afterward. A sleeping job decays to 0, and a
 * parallel job converges to its real load. Until a job starts, t_j is the current time. r is only
 * as fresh as its last sample, so t is the time of that sample, and later starts and finishes count
 * in full.
 *
 * The sums are equivalent to an impulse of +1 at each start and -1 at each finish, all decaying at
 * the same rate. One number per tau therefore covers every job that ever ran.
 */

/**
 * The time constant of dsh's own run queue average.
 *
 * The kernel's load average is too slow for placement: it reflects 8% of a new job after one sample
 * and 63% after a minute (kernel/sched/loadavg.c). With tau = 1 s and a sample every 200 ms, this
 * average reflects 63% after a second, and reservations add the rest.
 */
export const LOAD_TAU_MS = 1000;
/** The time constant of the kernel's one-minute load average. */
export const LOADAVG_TAU_MS = 60_000;

/** An exponential moving average of the run queue. */
export interface LoadEstimate {
  /** The average number of runnable processes at `sampledMs`. */
  readonly runnable: number;
  readonly sampledMs: number;
}

/** Adds a sample to the moving average. The first sample initializes it. */
export function updateLoadEstimate(
  estimate: LoadEstimate | undefined,
  runnable: number,
  nowMs: number,
): LoadEstimate {
  if (!estimate) return { runnable, sampledMs: nowMs };
  const weight = 1 - Math.exp(-(nowMs - estimate.sampledMs) / LOAD_TAU_MS);
  return {
    runnable: estimate.runnable + weight * (runnable - estimate.runnable),
    sampledMs: nowMs,
  };
}

/** The reserved load that the moving averages do not reflect yet. */
export interface LoadCorrection {
  /** CPUs reserved by jobs that have not started yet. */
  startingCpus: number;
  /** Starts and finishes since the last load sample. */
  recentImpulses: Impulse[];
  /** The sum of the CPUs in `recentImpulses`. */
  recentCpus: number;
  /** The starts and finishes before `sampledMs`, decayed to that time, by time constant. */
  readonly decayedSums: Map<number, number>;
  /** The time of the last load sample. */
  sampledMs: number;
}

/** A sudden change in the load: positive `cpus` when a job starts, negative when it finishes. */
interface Impulse {
  readonly atMs: number;
  readonly cpus: number;
}

/** Returns a correction of zero. */
export function createLoadCorrection(): LoadCorrection {
  return {
    startingCpus: 0,
    recentImpulses: [],
    recentCpus: 0,
    decayedSums: new Map(),
    sampledMs: 0,
  };
}

/** Records that a job has started (positive `cpus`) or finished (negative). */
export function queueImpulse(correction: LoadCorrection, cpus: number, atMs: number): void {
  correction.recentImpulses.push({ atMs, cpus });
  correction.recentCpus += cpus;
}

/** Advances to a new load sample. It reflects the queued impulses, so they begin to decay. */
export function decayImpulses(correction: LoadCorrection, sampledMs: number): void {
  for (const tauMs of [LOAD_TAU_MS, LOADAVG_TAU_MS]) {
    const decaySince = (atMs: number): number => Math.exp(-Math.max(0, sampledMs - atMs) / tauMs);
    let sum = (correction.decayedSums.get(tauMs) ?? 0) * decaySince(correction.sampledMs);
    // Tiny remainders are meaningless as load, and arithmetic on very small numbers is slow.
    if (Math.abs(sum) < 1e-9) sum = 0;
    for (const { atMs, cpus } of correction.recentImpulses) sum += cpus * decaySince(atMs);
    correction.decayedSums.set(tauMs, sum);
  }
  correction.sampledMs = sampledMs;
  correction.recentImpulses = [];
  correction.recentCpus = 0;
}

/**
 * Returns the load that a moving average did not yet reflect at its last sample. `tauMs` selects
 * the average by its time constant. The result is negative if the average still counts jobs that
 * have finished.
 */
export function unmeasuredLoad(correction: LoadCorrection, tauMs: number): number {
  return (correction.decayedSums.get(tauMs) ?? 0) + correction.recentCpus + correction.startingCpus;
}
