/** Builds the local node's load report from its last measurement and its reservation table. */
import type { Context, DaemonState } from '../state/daemon-state.ts';
import type { LoadReport } from '../wire/load-report.ts';
import { LOAD_TAU_MS, LOADAVG_TAU_MS, unmeasuredLoad } from '../state/load-estimate.ts';
import {
  countDedicatedCpus,
  countLiveJobs,
  countReservedCpus,
  availableMemoryBytes,
} from '../state/reservation-table.ts';

/**
 * The fraction of the time for which processes may be stalled on memory (PSI `full`) before the
 * node reports memory pressure. Beyond it, further jobs would only add to the thrashing.
 */
const MEMORY_PRESSURE_MAX = 0.1;

/** Returns the local node's current load report, including reservations. */
export function localReport(state: DaemonState, nowMs: number): LoadReport {
  const { measurement, reservations } = state;
  const load = localLoad(state);
  return {
    id: state.cluster.self.id,
    sequence: state.sequence % 2 ** 32,
    ageMs: 0,
    load,
    idleShare: load > state.estimate.runnable ? 1 - state.estimate.runnable / load : 0,
    loadavg: Math.max(0, measurement.loadavg + unmeasuredLoad(reservations, LOADAVG_TAU_MS)),
    cpus: state.cluster.self.cpus ?? measurement.cpus,
    freeBytes: availableMemoryBytes(reservations, measurement, nowMs),
    totalBytes: measurement.totalBytes,
    jobs: countLiveJobs(reservations),
    draining: state.draining || measurement.isDrained === true,
    hasMemoryPressure: measurement.memoryPressure > MEMORY_PRESSURE_MAX,
    hasGpus: (measurement.gpus?.length ?? 0) > 0,
    hasForeignJobs: reservations.foreignLocks.length > 0,
    mountSupport: measurement.mountSupport ?? 'unknown',
    isSubmitOnly: state.cluster.self.isSubmitOnly === true,
  };
}

/**
 * Returns the local node's load: runnable processes plus reservations. Dedicated CPUs must count as
 * busy even while idle, but the measurement does not show which job is using the CPUs. So while any
 * job has dedicated CPUs, the load is at least the sum of all reservations.
 */
export function localLoad(state: DaemonState): number {
  const { reservations } = state;
  const minLoad = countDedicatedCpus(reservations) > 0 ? countReservedCpus(reservations) : 0;
  return Math.max(minLoad, runnableLoad(state));
}

/** Returns the local node's runnable processes, including those of jobs that are about to start. */
export function runnableLoad({ estimate, reservations }: DaemonState): number {
  return estimate.runnable + unmeasuredLoad(reservations, LOAD_TAU_MS);
}

/**
 * Advances the report sequence number. Call this before sending a report. `wire/load-report.ts`
 * explains why the number follows the clock.
 */
export function advanceSequence({ state, nowMs }: Context): void {
  const quarterMilliseconds = Math.floor(4 * (state.epoch + nowMs - state.startedMs));
  state.sequence = Math.max(state.sequence + 1, quarterMilliseconds);
}
