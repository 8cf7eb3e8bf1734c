/**
 * Tells how busy the local node is right now. The load is a moving average, so it still includes
 * whatever ran a moment ago, such as the previous line of a script or the start of the agent. That
 * would send commands away from an idle computer, which is harmless only if leaving is cheap.
 */
import type { DaemonState } from '../daemon-state.ts';
import { estimateRttMs, FAST_RTT_MS } from '../gossip/round-trips.ts';
import { localLoad } from '../load/local-load.ts';
import { countReservedCpus } from '../load/reservation-table.ts';
import type { ControlRequest } from '../wire/control-request.ts';
import { hasFreeLocalCpu, isSerialStep } from './build-commands.ts';

/** A smaller load outweighs no slow link. */
const NEGLIGIBLE_LOAD = 0.01;

/** Returns whether a fresh count of the runnable processes could save a command a costly move. */
export function needsRunnableCount(
  state: DaemonState,
  request: ControlRequest,
  nowMs: number,
): boolean {
  if (request.op !== 'place') return false;
  const { profile, constraints, warmNodes } = request;
  if (profile && !isSerialStep(profile)) return false;
  if (constraints.only.length > 0 || constraints.wait) return false;
  const cpus = state.cluster.self.cpus ?? state.measurement.cpus;
  const isFreeAt = (load: number): boolean => hasFreeLocalCpu({ cpus, load });
  const [loadMin, load] = [currentLoad(state, 0), localLoad(state)];
  if (!isFreeAt(loadMin) || load - loadMin < NEGLIGIBLE_LOAD) return false;
  if (profile && !isFreeAt(load)) return true;
  return warmNodes !== undefined && !hasFastLink(state, new Set(warmNodes), nowMs);
}

/**
 * Returns the local node's load, lowered to what a fresh count of runnable processes allows.
 * Reservations are added to the count, because their jobs may not have started yet.
 */
export function currentLoad(state: DaemonState, runnable: number): number {
  return Math.min(localLoad(state), runnable + countReservedCpus(state.reservations));
}

function hasFastLink(state: DaemonState, nodes: ReadonlySet<string>, nowMs: number): boolean {
  return state.roster.nodes.some(
    ({ id, name }) => nodes.has(name) && estimateRttMs(state.roundTrips, id, nowMs) <= FAST_RTT_MS,
  );
}
