/**
 * The daemon as a state machine without a clock, network or files. `step` takes one event and
 * returns what the shell must do. `nextWakeup` says when the next `wakeup` is due at the latest.
 * dshd, the tests and the simulator run this same code.
 */
import {
  closeClient,
  endJob,
  failJob,
  findExcess,
  openClient,
  renewHolds,
  resumeJob,
  startJob,
} from './jobs/client-jobs.ts';
import { type Cluster, explainUnknownNode, rosterOf } from './cluster/cluster.ts';
import {
  type Context,
  createRound,
  type DaemonState,
  type Effect,
  type Measurement,
} from './daemon-state.ts';
import { listNodes, nameBest, refuse } from './placement/responses.ts';
import {
  beginChoice,
  cancelChoices,
  expireChoices,
  nextChoiceDeadline,
} from './placement/choose-node.ts';
import { findReport } from './placement/explain.ts';
import { disseminate, greetNode, watchLoad } from './gossip/dissemination.ts';
import { moveFreshness } from './gossip/replay-protection.ts';
import { listJobs } from './jobs/job-registry.ts';
import { endOrigin, foldLedger, foldSample } from './load/reservation-table.ts';
import type { Policy } from './placement/cost.ts';
import { receive } from './gossip/receive.ts';
import { createTable } from './gossip/table.ts';
import { forgetOffers } from './queue/offers.ts';
import { forgetOrigin } from './queue/node-queue.ts';
import { beginRequest, mustQueue, restateRequests } from './queue/pending-jobs.ts';
import { nextWaitingDeadline, serveWaiting } from './queue/scheduler.ts';
import type { Authenticator } from './wire/packet.ts';
import type { NodeView } from './wire/control.ts';
import type { ControlRequest } from './wire/control-request.ts';
import { noWishes } from './wire/constraints.ts';

export type DaemonEvent =
  | { readonly type: 'wakeup' }
  | {
      readonly type: 'measured';
      readonly measurement: Measurement;
      /** The wall clock, milliseconds since 1970. Default: it continues from the epoch. */
      readonly clockMs?: number;
    }
  /** `from` is the node that owns the sender's address; undefined: no node does. */
  | { readonly type: 'datagram'; readonly from: number | undefined; readonly bytes: Uint8Array }
  /** Packets reach a node that they did not reach before. */
  | { readonly type: 'route-opened'; readonly node: number }
  | { readonly type: 'client-opened'; readonly client: number }
  | { readonly type: 'client-closed'; readonly client: number }
  | { readonly type: 'request'; readonly client: number; readonly request: ControlRequest }
  | {
      readonly type: 'configured';
      readonly cluster: Cluster;
      readonly policy: Policy;
      /** Default: unchanged. */
      readonly authenticator?: Authenticator;
    };

export function step(
  state: DaemonState,
  event: DaemonEvent,
  nowMs: number,
  random: () => number,
): Effect[] {
  const context: Context = { state, nowMs, random, effects: [] };
  const isTick = nowMs >= state.nextTickMs;
  handleEvent(context, event);
  // A daemon that was held up finds many answers at once, so it reads all of them before it gives up.
  if (event.type === 'wakeup') expireChoices(context);
  if (isTick) {
    // In this order, so that a node that was cut off does not offer what is held.
    renewHolds(context);
    restateRequests(context);
  }
  serveWaiting(context);
  disseminate(context);
  watchLoad(context);
  return context.effects;
}

/** When `step` must be called next, even if no event comes before. */
export function nextWakeup(state: DaemonState): number {
  return Math.min(
    state.nextTickMs,
    state.nextPushMs ?? Infinity,
    nextChoiceDeadline(state.choices),
    nextWaitingDeadline(state),
  );
}

/** All known nodes, best first, as the status port and `nodes` show them. */
export function knownNodes(state: DaemonState, nowMs: number): NodeView[] {
  return listNodes(state, { client: 0, wishes: noWishes }, nowMs).filter(
    (view) => view.state !== 'unknown',
  );
}

function handleEvent(context: Context, event: DaemonEvent): void {
  const { state, nowMs } = context;
  switch (event.type) {
    case 'wakeup':
      return;
    case 'measured':
      state.measurement = event.measurement;
      state.estimate = foldSample(state.estimate, event.measurement.runnable, nowMs);
      foldLedger(state.ledger, nowMs);
      if (event.clockMs !== undefined) state.wallOffsetMs = event.clockMs - nowMs;
      return;
    case 'datagram':
      receive(context, event.from, event.bytes);
      return;
    case 'route-opened':
      greetNode(context, event.node);
      return;
    case 'client-opened':
      openClient(context, event.client);
      return;
    case 'client-closed':
      closeClient(context, event.client);
      return;
    case 'request':
      handleRequest(context, event.client, event.request);
      return;
    case 'configured':
      configure(context, event);
      return;
  }
}

function handleRequest(context: Context, client: number, request: ControlRequest): void {
  const { state, nowMs, effects } = context;
  if (request.op === 'place' || request.op === 'best') {
    state.lastAskedMs = nowMs;
    const { slotOfName } = state.roster;
    const unknown = request.wishes.only.find((name) => !slotOfName.has(name));
    if (unknown !== undefined) {
      const reason = explainUnknownNode(unknown, slotOfName.keys());
      return refuse(context, { client, id: request.id }, reason);
    }
  }
  if (request.op === 'place' || request.op === 'resume') {
    // A job needs a client that can end it.
    if (!state.clients.has(client)) return;
    const excess = findExcess(context, client);
    if (excess !== undefined) return refuse(context, { client, id: request.id }, excess);
  }
  switch (request.op) {
    case 'place':
      if (mustQueue(state, request.wishes)) beginRequest(context, { ...request, client });
      else beginChoice(context, { ...request, client });
      return;
    case 'best':
      nameBest(context, { ...request, client });
      return;
    case 'nodes': {
      const nodes = listNodes(state, { client, wishes: noWishes }, nowMs);
      effects.push({ type: 'reply', client, reply: { op: 'nodes', id: request.id, nodes } });
      return;
    }
    case 'explain':
      effects.push({ type: 'reply', client, reply: findReport(context, request) });
      return;
    case 'jobs': {
      const jobs = listJobs(state.register, nowMs);
      effects.push({ type: 'reply', client, reply: { op: 'jobs', id: request.id, jobs } });
      return;
    }
    case 'counters': {
      const counters = { ...state.counters, refused: { ...state.counters.refused } };
      effects.push({ type: 'reply', client, reply: { op: 'counters', id: request.id, counters } });
      return;
    }
    case 'about':
      // The shell answers this request, since the core does not know how the daemon was set up.
      return;
    case 'drain':
    case 'undrain':
      state.draining = request.op === 'drain';
      // Tell the others at once, as after a change of load.
      state.nextPushMs = nowMs;
      effects.push({ type: 'reply', client, reply: { op: 'done', id: request.id } });
      return;
    case 'started':
      startJob(context, client, request.job, request.pid);
      return;
    case 'ended':
      endJob(context, client, request.job, request.outcome, request.pid);
      return;
    case 'resume':
      resumeJob(context, client, request);
      return;
    case 'unreachable':
      failJob(context, client, request.job);
      return;
  }
}

/** Takes a new cluster file or new keys. What is known of the remaining nodes is kept. */
function configure(
  context: Context,
  { cluster, policy, authenticator }: Extract<DaemonEvent, { type: 'configured' }>,
): void {
  const { state, nowMs } = context;
  const questions = cancelChoices(context);
  const previous = state.table;
  const roster = rosterOf(cluster);
  const oldSlotOf = (slot: number): number | undefined =>
    previous.roster.slotOfId.get(roster.nodes[slot]!.id);
  state.cluster = cluster;
  state.roster = roster;
  state.selfSlot = roster.slotOfId.get(cluster.self.id)!;
  state.policy = policy;
  state.authenticator = authenticator ?? state.authenticator;
  state.table = createTable(roster, previous);
  state.freshness = moveFreshness(state.freshness, roster.nodes.length, oldSlotOf);
  state.round = createRound(roster.nodes.length);
  state.relayTurn = 0;
  // These are kept by slot, and the slots change. Asking again is cheap.
  state.hellos.clear();
  state.unanswered.clear();
  for (const { id } of previous.roster.nodes) {
    if (roster.slotOfId.has(id)) continue;
    endOrigin(state.ledger, id, nowMs);
    forgetOrigin(state.queue, id);
  }
  forgetOffers(state);
  for (const question of questions) beginChoice(context, question);
}
