/**
 * The daemon as a deterministic state machine, without access to clocks, the network or files.
 * dshd, the tests and the simulator all run this same code.
 */
import { closeClient, openClient } from './client-jobs.ts';
import { type Cluster, rosterOf } from '../cluster/cluster.ts';
import {
  type Context,
  createPeerRotation,
  type DaemonState,
  type Effect,
  type Measurement,
} from '../state/daemon-state.ts';
import { listNodeStatuses } from '../placement/responses.ts';
import {
  beginSelection,
  cancelSelections,
  handleSelectionTimeouts,
} from '../placement/choose-node.ts';
import { disseminate, sendStateTo, schedulePush } from '../gossip/dissemination.ts';
import { remapReplayState } from '../state/replay-protection.ts';
import { renewReservations } from '../placement/reservations.ts';
import type { ResourceLock } from '../state/resource-locks.ts';
import { updateLoadEstimate } from '../state/load-estimate.ts';
import {
  releaseDispatcherReservations,
  decayReservations,
  expireLocks,
  updateLocks,
} from '../state/reservation-table.ts';
import { receive } from './receive.ts';
import { createTable } from '../state/report-table.ts';
import { declineOffers } from '../queue/offers.ts';
import { removeDispatcherFromQueue } from '../admission/node-queue.ts';
import { refreshPendingJobs } from '../queue/pending-jobs.ts';
import { runScheduler } from '../queue/scheduler.ts';
import type { Authenticator } from '../wire/packet.ts';
import type { NodeStatus } from '../wire/node-status.ts';
import type { ControlRequest } from '../wire/control-request.ts';
import { classicConstraints } from '../wire/constraints.ts';
import type { DaemonPolicy } from '../state/placement-state.ts';
import { handleControlRequest } from './control-requests.ts';

/** An input to `step`. */
export type DaemonEvent =
  | { readonly type: 'wakeup' }
  | {
      readonly type: 'measured';
      readonly measurement: Measurement;
      /**
       * The wall clock, in milliseconds since 1970. If absent, the wall clock is assumed to advance
       * with the monotonic clock.
       */
      readonly clockMs?: number;
    }
  /** All resource locks in the local node's pool. See `needsLocks`. */
  | { readonly type: 'locks-read'; readonly locks: readonly ResourceLock[] }
  /**
   * A received datagram. `from` is the ID of the claimed sender, or undefined if the source address
   * is not that node's.
   */
  | { readonly type: 'datagram'; readonly from: number | undefined; readonly bytes: Uint8Array }
  /** The news that a node that was unreachable can now receive packets. */
  | { readonly type: 'route-opened'; readonly node: number }
  | { readonly type: 'client-opened'; readonly client: number }
  | { readonly type: 'client-closed'; readonly client: number }
  | { readonly type: 'request'; readonly client: number; readonly request: ControlRequest }
  | {
      readonly type: 'configured';
      readonly cluster: Cluster;
      readonly policy: DaemonPolicy;
      /** The new authenticator. Default: unchanged. */
      readonly authenticator?: Authenticator;
    };

/**
 * Applies one event to `state`, runs any periodic work that is due, and returns the effects (I/O)
 * that dshd or the simulator must perform.
 *
 * @param nowMs The time on a monotonic clock.
 * @param random Returns uniformly distributed numbers in [0, 1).
 */
export function step(
  state: DaemonState,
  event: DaemonEvent,
  nowMs: number,
  random: () => number,
): Effect[] {
  const context: Context = { state, nowMs, random, effects: [] };
  const isTick = nowMs >= state.nextTickMs;
  handleEvent(context, event);
  // After the daemon has stalled, many replies arrive at once. Placements time out only on a
  // `wakeup` event, so that all those replies are read first.
  if (event.type === 'wakeup') handleSelectionTimeouts(context);
  if (isTick) {
    renewReservations(context);
    refreshPendingJobs(context);
  }
  runScheduler(context);
  disseminate(context);
  schedulePush(context);
  return context.effects;
}

/** Returns the time, on the monotonic clock, by which `step` must get a `wakeup` event. */
export function nextWakeup(state: DaemonState): number {
  let wakeupMs = Math.min(state.nextTickMs, state.nextPushMs ?? Infinity);
  wakeupMs = Math.min(wakeupMs, state.headStart?.untilMs ?? Infinity);
  for (const { deadlineMs } of state.selections.values()) wakeupMs = Math.min(wakeupMs, deadlineMs);
  for (const { untilMs } of state.queue.offers) wakeupMs = Math.min(wakeupMs, untilMs);
  for (const { untilMs, chooseAtMs } of state.pendingJobs.values()) {
    wakeupMs = Math.min(wakeupMs, untilMs, chooseAtMs);
  }
  return wakeupMs;
}

/**
 * Returns whether the next event must be `locks-read`, without delay.
 */
export function needsLocks({ reservations }: DaemonState): boolean {
  return reservations.hasStaleLocks;
}

/**
 * Returns whether the next event should be `measured`. The GPUs of a finished job count as allocated
 * until then, and would be hidden from the command that follows it.
 */
export function needsSample({ reservations }: DaemonState): boolean {
  return [...reservations.withGpus].some(({ isFinished }) => isFinished);
}

/**
 * Returns the nodes for which this daemon holds a load report, best first, as `dshd --status-port`
 * lists them.
 */
export function knownNodes(state: DaemonState, nowMs: number): NodeStatus[] {
  const request = { client: 0, constraints: classicConstraints, isClassic: true };
  return listNodeStatuses(state, request, nowMs).filter((node) => node.state !== 'unknown');
}

function handleEvent(context: Context, event: DaemonEvent): void {
  const { state, nowMs } = context;
  switch (event.type) {
    case 'wakeup':
      return;
    case 'measured':
      state.measurement = event.measurement;
      state.estimate = updateLoadEstimate(state.estimate, event.measurement.runnable, nowMs);
      decayReservations(state.reservations, nowMs);
      expireLocks(state.reservations, nowMs);
      if (event.clockMs !== undefined) state.wallOffsetMs = event.clockMs - nowMs;
      return;
    case 'locks-read':
      updateLocks(state.reservations, event.locks, nowMs);
      return;
    case 'datagram':
      receive(context, event.from, event.bytes);
      return;
    case 'route-opened':
      sendStateTo(context, event.node);
      return;
    case 'client-opened':
      openClient(context, event.client);
      return;
    case 'client-closed':
      closeClient(context, event.client);
      return;
    case 'request':
      handleControlRequest(context, event.client, event.request);
      return;
    case 'configured':
      configure(context, event);
      return;
  }
}

/**
 * Applies a new cluster file, policy or cluster keys. Preserves the state of the nodes that remain
 * in the cluster.
 */
function configure(
  context: Context,
  { cluster, policy, authenticator }: Extract<DaemonEvent, { type: 'configured' }>,
): void {
  const { state, nowMs } = context;
  const canceledRequests = cancelSelections(context);
  // The nodes that remain in the cluster will repeat their offers.
  for (const pending of state.pendingJobs.values()) declineOffers(context, pending);

  const previousTable = state.table;
  const roster = rosterOf(cluster);
  const previousIndexOf = (nodeIndex: number): number | undefined =>
    previousTable.roster.indexById.get(roster.nodes[nodeIndex]!.id);
  state.cluster = cluster;
  state.roster = roster;
  state.selfIndex = roster.indexById.get(cluster.self.id)!;
  state.policy = policy;
  state.authenticator = authenticator ?? state.authenticator;
  state.table = createTable(roster, previousTable);
  state.replayState = remapReplayState(state.replayState, roster.nodes.length, previousIndexOf);
  state.rotation = createPeerRotation(roster.nodes.length);
  state.relayCursor = 0;
  // These two collections are keyed by node index, and the indexes have changed. Both are cheap to
  // rebuild.
  state.hellos.clear();
  state.unresponsive.clear();

  for (const { id } of previousTable.roster.nodes) {
    if (roster.indexById.has(id)) continue;
    releaseDispatcherReservations(state.reservations, id, nowMs);
    removeDispatcherFromQueue(state.queue, id);
  }
  for (const request of canceledRequests) beginSelection(context, request);
}
