/**
 * Tells whether a local CPU is free right now. The load is a moving average, so it still includes
 * whatever ran a moment ago, such as the previous line of a script. That is harmless for ranking nodes,
 * but it would send a short command away from an idle computer.
 */
import type { DaemonState } from '../daemon-state.ts';
import { localLoad } from '../load/local-load.ts';
import { countReservedCpus } from '../load/reservation-table.ts';
import type { ControlRequest } from '../wire/control-request.ts';
import type { Evaluation, PlacementRequest } from './placement-state.ts';
import { hasFreeLocalCpu } from './short-commands.ts';

/** Returns whether a fresh count of the runnable processes could change where a command runs. */
export function needsRunnableCount(state: DaemonState, request: ControlRequest): boolean {
  if (request.op !== 'place' || !request.profile?.pastRuns || request.profile.isBuild) return false;
  const cpus = state.cluster.self.cpus ?? state.measurement.cpus;
  const isFreeAt = (load: number): boolean => hasFreeLocalCpu({ cpus, load }, request.constraints);
  return !isFreeAt(localLoad(state)) && isFreeAt(currentLoad(state, 0));
}

/** Returns whether `evaluation` is that of the local node, and a short command gets a CPU there. */
export function isFreeLocalNode(
  state: DaemonState,
  evaluation: Evaluation | undefined,
  { runnable, constraints }: PlacementRequest,
): boolean {
  if (!evaluation?.node.self) return false;
  return hasFreeLocalCpu({ ...evaluation.node, load: currentLoad(state, runnable) }, constraints);
}

/**
 * Returns the local node's load, lowered to what a fresh count of runnable processes allows.
 * Reservations are added to the count, because their jobs may not have started yet.
 */
export function currentLoad(state: DaemonState, runnable = Infinity): number {
  return Math.min(localLoad(state), runnable + countReservedCpus(state.reservations));
}
