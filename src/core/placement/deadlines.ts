/**
 * Decides how long a selection (`choose-node.ts`) waits for which nodes. The timeouts are those of
 * a fast link, and each node gets the delay of its own link in addition.
 */
import type { Context } from '../state/daemon-state.ts';
import { linkDelayMs } from '../state/round-trips.ts';
import type { JobConstraints } from '../wire/constraints.ts';
import { createEvaluator } from './evaluate.ts';
import type { Evaluation, NodeSelection } from '../state/placement-state.ts';

/**
 * How long the cheapest node on the shortlist has to reply before the others are probed too. The
 * daemon first contacts only that node. On a LAN, a reply takes under 1 ms.
 */
export const HEDGE_DELAY_MS = 4;
/** How long nodes have to reply. This is ample on any LAN, and too short for users to notice. */
export const PROBE_TIMEOUT_MS = 20;
/**
 * The longer timeout that applies if every node that has replied is busy. In a container that has
 * used up its CPU quota, the kernel suspends dshd until the next quota period, and a period lasts
 * this long.
 */
export const EXTENDED_TIMEOUT_MS = 100;
/**
 * How long a chosen node has to send the state of its GPUs. If the reply is lost, gossip has brought
 * that state by then, because this is longer than a tick.
 */
export const GPU_LIST_TIMEOUT_MS = 2000;

/** Sets the selection's timeout, and its deadline to when the last awaited reply is due. */
export function setDeadline(context: Context, selection: NodeSelection, timeoutMs: number): void {
  selection.timeoutMs = timeoutMs;
  const dueTimesMs = listAwaited(context, selection).map((nodeIndex) =>
    getDueMs(context, selection, nodeIndex),
  );
  selection.deadlineMs = Math.max(selection.sentMs, ...dueTimesMs);
}

/**
 * Returns the nodes whose replies are worth waiting for: the one with the reservation, those on
 * fast links, and the distant ones whose last reports beat every node that has replied.
 */
export function listAwaited(context: Context, selection: NodeSelection): number[] {
  const { reservation, outstanding, latenciesMs } = selection;
  const isAlwaysAwaited = (nodeIndex: number): boolean =>
    nodeIndex === reservation?.nodeIndex || getDelayMs(context, nodeIndex) === 0;
  if ([...outstanding].every(isAlwaysAwaited)) return [...outstanding];
  const evaluate = createEvaluator(context, selection);
  const replied = [...latenciesMs.keys()].map(evaluate);
  const preferred = replied.filter(({ lastResort }) => lastResort === undefined);
  const bestCost = Math.min(...preferred.map(({ cost }) => cost));
  return [...outstanding].filter(
    (nodeIndex) => isAlwaysAwaited(nodeIndex) || evaluate(nodeIndex).cost < bestCost,
  );
}

/** Returns the time by which a node should have replied. */
export function getDueMs(context: Context, selection: NodeSelection, nodeIndex: number): number {
  return getSentMs(selection, nodeIndex) + selection.timeoutMs + getDelayMs(context, nodeIndex);
}

/** Returns the time from which a node's timeout and latency count. */
export function getSentMs(
  { sentMs, probeLagMs, reservation }: NodeSelection,
  nodeIndex: number,
): number {
  return nodeIndex === reservation?.nodeIndex ? sentMs : sentMs + probeLagMs;
}

/** Returns the time that a node's link adds to its timeouts. It is 0 on a fast link. */
export function getDelayMs({ state, nowMs }: Context, nodeIndex: number): number {
  return linkDelayMs(state.roundTrips, state.roster.nodes[nodeIndex]!.id, nowMs);
}

/**
 * Returns whether a node may be chosen without its reply to the reservation, to save a round trip
 * that the user would notice. The reply would show that the node is alive, so it must have replied to
 * another placement a moment ago. The reply would also show whether another dispatcher was faster, so the node
 * must have a CPU to spare for that one.
 */
export function canSkipReply(
  { state, nowMs }: Context,
  { cpus }: JobConstraints,
  { nodeIndex, node, lastResort }: Evaluation,
): boolean {
  if (node.rttMs < PROBE_TIMEOUT_MS || lastResort !== undefined) return false;
  const peer = state.roundTrips.peers.get(state.roster.nodes[nodeIndex]!.id);
  // After a reply, the shortest command takes one more round trip.
  const isAlive = peer !== undefined && nowMs - peer.repliedMs <= node.rttMs + EXTENDED_TIMEOUT_MS;
  return isAlive && node.load + cpus + 1 <= node.cpus;
}
