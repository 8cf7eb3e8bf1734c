/**
 * Estimates how much of the local node's load is left over from commands that have finished. Without
 * this, a command would make the local node look busy, and so send its own next run away.
 */
import { LOAD_TAU_MS } from '../../core/load/load-estimate.ts';

/** The estimate of one agent. */
export interface LeftoverLoad {
  /** Records a remote run that has just ended, and that waited `waitMs` for the file server. */
  recordRemoteRun(waitMs: number): void;
  /** Records a local run that has just ended. */
  recordLocalRun(runMs: number, cpuMs: number): void;
  /** Returns the leftover load, in runnable processes. */
  get(): number;
}

/** The file server, the transport and ssh work as a pipeline, so more than one may be runnable. */
const SERVING_PROCESSES = 1.5;
/** The daemon forgets one process of a finished job, but not its helper threads. */
const HELPER_THREADS = 2;
/** A run that got less of a CPU than this was asleep or had competition, so the load is not its own. */
const CPU_SHARE_MIN = 0.85;

/** Creates an estimate of 0, which follows the same moving average as the load. */
export function createLeftoverLoad(nowMs = () => performance.now()): LeftoverLoad {
  let [load, sampledMs] = [0, 0];
  const get = (): number => load * Math.exp((sampledMs - nowMs()) / LOAD_TAU_MS);
  function record(processes: number, durationMs: number): void {
    const earlier = get();
    load = earlier + Math.max(0, processes - earlier) * (1 - Math.exp(-durationMs / LOAD_TAU_MS));
    sampledMs = nowMs();
  }
  return {
    get,
    recordRemoteRun: (waitMs) => record(SERVING_PROCESSES, waitMs),
    recordLocalRun(runMs, cpuMs) {
      const cpuShare = cpuMs / Math.max(runMs, 1);
      if (cpuShare >= CPU_SHARE_MIN) record(cpuShare - 1 + HELPER_THREADS, runMs);
    },
  };
}
