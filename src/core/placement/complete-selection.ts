/** Ends a selection (`choose-node.ts`): responds to its client, or releases its reservation. */
import { sendPacket } from '../gossip/send.ts';
import { hasGpus } from '../load/free-resources.ts';
import type { Context } from '../state/daemon-state.ts';
import type { NodeSelection } from '../state/placement-state.ts';
import { markFinished } from '../state/reservation-table.ts';
import { listNodesToWarm } from './build-commands.ts';
import { GPU_LIST_TIMEOUT_MS } from './deadlines.ts';
import { recordSelection } from './explain.ts';
import { recordPlacement } from './responses.ts';

/**
 * How long a reservation may pass on to further recipe commands, or tasks of an array. They react to
 * the load of other users at most this much later.
 */
export const REUSABLE_MS = 3000;

/** Responds to the client, unless the state of the chosen node's GPUs is yet to arrive. */
export function completeSelection(context: Context, selection: NodeSelection): void {
  const { state, nowMs } = context;
  const { nodeIndex } = selection.reservation!;
  const lacksGpus = selection.outstanding.has(nodeIndex) && hasGpus(state, nodeIndex);
  if (!lacksGpus || selection.isAwaitingGpus) {
    respond(context, selection);
    return;
  }
  selection.isAwaitingGpus = true;
  selection.deadlineMs = nowMs + GPU_LIST_TIMEOUT_MS;
  state.selections.set(selection.nonce, selection);
}

function respond(context: Context, selection: NodeSelection): void {
  const { state, effects } = context;
  const { request, nonce, reservation, evaluations } = selection;
  const { client, id } = request;
  state.selections.delete(nonce);
  if (!state.clients.has(client)) {
    // The client disconnected during the selection.
    releaseReservation(context, selection);
    return;
  }
  state.counters.placements += 1;
  recordSelection(context, selection);
  const placement = recordPlacement(context, request, reservation!.nodeIndex, reservation!.job);
  // A node subtracts reserved memory from its free memory only while the reservation is new.
  const reusableMs = request.constraints.memoryBytes > 0 ? 0 : REUSABLE_MS;
  const advice = request.profile && { nodesToWarm: listNodesToWarm(evaluations), reusableMs };
  effects.push({ type: 'reply', client, reply: { op: 'placed', id, ...placement, ...advice } });
}

/** Releases the reservation that a selection holds, if it has one. */
export function releaseReservation(context: Context, { reservation, nonce }: NodeSelection): void {
  const { state, nowMs } = context;
  if (!reservation) return;
  const node = state.roster.nodes[reservation.nodeIndex]!.id;
  state.virtualLoads.delete(nonce);
  if (reservation.nodeIndex === state.selfIndex) {
    markFinished(state.reservations, node, reservation.job, nowMs);
  } else {
    sendPacket(context, node, { type: 'release', job: reservation.job });
  }
}
