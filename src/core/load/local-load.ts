/** This node's own record: the last measurement, corrected by its ledger. */
import type { Context, DaemonState } from '../daemon-state.ts';
import type { NodeRecord } from '../wire/load-report.ts';
import {
  countLive,
  LOAD_TAU_MS,
  LOADAVG_TAU_MS,
  spareMemoryBytes,
  unseenLoad,
} from './reservation-table.ts';

/**
 * If processes lose more than this share of time to memory (PSI `full`), more jobs only make it
 * worse.
 */
const MEMORY_PRESSURE_MAX = 0.1;

export function ownRecord(state: DaemonState, nowMs: number): NodeRecord {
  const { measurement, ledger } = state;
  return {
    id: state.cluster.self.id,
    sequence: state.sequence % 2 ** 32,
    ageMs: 0,
    load: ownLoad(state),
    loadavg: Math.max(0, measurement.loadavg + unseenLoad(ledger, LOADAVG_TAU_MS)),
    cpus: state.cluster.self.cpus ?? measurement.cpus,
    freeBytes: spareMemoryBytes(ledger, measurement, nowMs),
    totalBytes: measurement.totalBytes,
    jobs: countLive(ledger),
    draining: state.draining || measurement.isDrained === true,
    pressed: measurement.memoryPressure > MEMORY_PRESSURE_MAX,
    hasGpus: (measurement.gpus?.length ?? 0) > 0,
  };
}

/** Nobody can tell whose processes the measured ones are. So while CPUs are held, each job counts in full. */
export function ownLoad({ estimate, ledger }: DaemonState): number {
  const least = ledger.heldCpus > 0 ? ledger.liveCpus : 0;
  return Math.max(least, estimate.runnable + unseenLoad(ledger, LOAD_TAU_MS));
}

/** Call this before a record is sent; `wire/record.ts` says why the sequence follows the time. */
export function nextSequence({ state, nowMs }: Context): void {
  const quarters = Math.floor(4 * (state.epoch + nowMs - state.startedMs));
  state.sequence = Math.max(state.sequence + 1, quarters);
}
