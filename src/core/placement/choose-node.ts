/**
 * Chooses the node for a job. This process is called a _selection_:
 *
 * 1. The daemon estimates each node's load from its last report, plus the jobs sent to it since.
 * 2. The policy gives each node a cost (`cost.ts`). The lowest cost wins. A command of a build skips
 *    the nodes on which it would be slower than locally (`build-commands.ts`).
 * 3. Stale reports mislead, so the daemon draws a shortlist of up to six nodes (`candidates.ts`),
 *    and adds the local node to it.
 * 4. It sends a reservation to the cheapest node, whose reply contains its current load. If that
 *    node has a free CPU, it is chosen.
 * 5. Otherwise, or after 4 ms without a reply, the daemon _probes_ the rest of the shortlist: it
 *    asks those nodes for their current load. It waits 20 ms in total, or up to 100 ms if no node
 *    that has replied has a free CPU, or if a late one has reported a lower cost.
 * 6. The cheapest node that replied wins. If that is a different node, the reservation moves to it.
 * 7. The winner's reply shows whether other dispatchers have just reserved its free CPUs. If so,
 *    step 6 repeats once.
 *
 * These times are for a fast link. `deadlines.ts` extends them for distant nodes, and skips the waits
 * that are not worth a long round trip.
 *
 * If there is only one candidate, it is chosen without waiting for a reply. A queued job is ranked by
 * the same costs, but among the nodes that offer its resources (`../queue/offers.ts`).
 *
 * If the chosen node has GPUs, the client gets its response only after that node's reply, however the
 * choice was made. The reply comes with their current state, which decides what the job may see.
 *
 * @see docs/internals/decisions/0001-probe-and-reserve.md
 */
import type { Context } from '../state/daemon-state.ts';
import { createNonce, sendPacket } from '../gossip/send.ts';
import { requestReservation } from './reservations.ts';
import { refuseWithoutNode } from './responses.ts';
import {
  drawShortlist,
  findCheapest,
  evaluateNodes,
  ranksBefore,
  selectCandidates,
} from './candidates.ts';
import {
  canSkipReply,
  EXTENDED_TIMEOUT_MS,
  getDelayMs,
  getDueMs,
  getSentMs,
  HEDGE_DELAY_MS,
  listAwaited,
  PROBE_TIMEOUT_MS,
  setDeadline,
} from './deadlines.ts';
import { completeSelection, releaseReservation } from './complete-selection.ts';
import { createEvaluationContext, createEvaluator, hasFreeCpu, evaluateNode } from './evaluate.ts';
import type { Evaluation, NodeSelection, PlacementRequest } from '../state/placement-state.ts';
import { applyBuildRules } from './build-commands.ts';

/**
 * Starts choosing a node for a job. The client gets its response either immediately, or once the
 * nodes have replied or timed out.
 */
export function beginSelection(context: Context, request: PlacementRequest): void {
  const { state, random } = context;
  const evaluations = evaluateForRequest(context, request);
  const candidates = selectCandidates(evaluations);
  // The local node's metrics are always fresh, so it is always on the shortlist.
  const self = candidates.find(({ node }) => node.self);
  const shortlist = new Set(drawShortlist(candidates, random));
  if (self) shortlist.add(self);
  const cheapest = findCheapest([...shortlist], random);
  if (!cheapest) {
    refuseWithoutNode(context, request);
    return;
  }

  const isFree = hasFreeCpu(cheapest, request.constraints);
  const selection = createSelection(context, request, evaluations, [...shortlist], cheapest);
  if (candidates.length === 1 || (cheapest === self && isFree)) {
    reserveOn(context, selection, cheapest.nodeIndex);
    completeSelection(context, selection);
    return;
  }

  state.selections.set(selection.nonce, selection);
  if (cheapest !== self) reserveOn(context, selection, cheapest.nodeIndex);
  if (canSkipReply(context, request.constraints, cheapest)) {
    selection.reason = 'it had just reported free CPUs, so dshd did not wait for its reply';
    completeSelection(context, selection);
  } else if (!isFree || selection.unprobed.length === 0) {
    probeOthers(context, selection);
  }
}

function evaluateForRequest(
  { state, nowMs, random }: Context,
  request: PlacementRequest,
): readonly Evaluation[] {
  const evaluationContext = createEvaluationContext(state, request, nowMs);
  const evaluations = evaluateNodes(evaluationContext, random);
  if (!request.profile || request.constraints.only.length > 0) return evaluations;
  const self = evaluateNode(evaluationContext, state.selfIndex);
  return applyBuildRules(evaluations, self, request.profile, state.policy);
}

/** Returns the state of a selection that is about to contact `cheapest`. */
function createSelection(
  context: Context,
  request: PlacementRequest,
  evaluations: readonly Evaluation[],
  shortlist: readonly Evaluation[],
  cheapest: Evaluation,
): NodeSelection {
  const { nowMs, random } = context;
  const self = shortlist.find(({ node }) => node.self);
  const others = shortlist.filter((node) => node !== cheapest && node !== self);
  return {
    request,
    nonce: createNonce(random),
    evaluations,
    shortlist: shortlist.map(({ nodeIndex }) => nodeIndex),
    unprobed: others.map(({ nodeIndex }) => nodeIndex),
    outstanding: new Set(),
    latenciesMs: new Map(self ? [[self.nodeIndex, 0]] : []),
    sentMs: nowMs,
    probeLagMs: 0,
    timeoutMs: HEDGE_DELAY_MS,
    deadlineMs: nowMs + HEDGE_DELAY_MS + getDelayMs(context, cheapest.nodeIndex),
    reservation: undefined,
    hasMoved: false,
  };
}

/**
 * Handles the REPLY to a probe or reservation. The load report in the reply must already be in the
 * report table.
 */
export function receiveReply(context: Context, nodeIndex: number, nonce: number): void {
  const { state, nowMs } = context;
  // The node's report now includes the job, so this daemon no longer has to add the job's load.
  if (state.virtualLoads.get(nonce)?.node === state.roster.nodes[nodeIndex]!.id) {
    state.virtualLoads.delete(nonce);
  }
  const selection = state.selections.get(nonce);
  if (!selection?.outstanding.has(nodeIndex)) return;
  selection.outstanding.delete(nodeIndex);
  selection.latenciesMs.set(nodeIndex, nowMs - getSentMs(selection, nodeIndex));

  if (selection.isAwaitingGpus) {
    if (nodeIndex === selection.reservation!.nodeIndex) completeSelection(context, selection);
    return;
  }

  const evaluate = createEvaluator(context, selection);
  const isFree = hasFreeCpu(evaluate(nodeIndex), selection.request.constraints);
  if (isFree && selection.reservation?.nodeIndex === nodeIndex) {
    completeSelection(context, selection);
  } else if (selection.unprobed.length > 0) {
    probeOthers(context, selection);
  } else if (isFree && !expectsBetterReply(context, selection)) {
    decide(context, selection);
  } else {
    awaitReplies(context, selection, selection.timeoutMs);
  }
}

/** Advances the selections whose deadline has passed. */
export function handleSelectionTimeouts(context: Context): void {
  const { state, nowMs } = context;
  for (const selection of state.selections.values()) {
    if (selection.deadlineMs > nowMs) continue;
    if (selection.isAwaitingGpus) {
      completeSelection(context, selection);
    } else if (selection.unprobed.length > 0) {
      hedge(context, selection);
    } else if (shouldExtendDeadline(context, selection)) {
      setDeadline(context, selection, EXTENDED_TIMEOUT_MS);
    } else {
      markOverdueNodes(context, selection);
      decide(context, selection);
    }
  }
}

function markOverdueNodes(context: Context, selection: NodeSelection): void {
  const { state, nowMs } = context;
  for (const nodeIndex of selection.outstanding) {
    if (getDueMs(context, selection, nodeIndex) > nowMs) continue;
    state.counters.probesMissed += 1;
    state.unresponsive.add(nodeIndex);
    selection.latenciesMs.delete(nodeIndex);
  }
}

/**
 * Cancels all selections in progress and returns their requests, so that they can be restarted.
 * Call this before the node indexes change.
 */
export function cancelSelections(context: Context): PlacementRequest[] {
  const selections = [...context.state.selections.values()];
  for (const selection of selections) releaseReservation(context, selection);
  context.state.selections.clear();
  return selections.map(({ request }) => request);
}

/** Probes the rest of the shortlist, because the node with the reservation is late. */
function hedge(context: Context, selection: NodeSelection): void {
  const { nodeIndex } = selection.reservation!;
  // If the node has died, later placements should not wait for its long round trip again.
  if (getDelayMs(context, nodeIndex) > EXTENDED_TIMEOUT_MS) {
    context.state.unresponsive.add(nodeIndex);
  }
  probeOthers(context, selection);
}

function probeOthers(context: Context, selection: NodeSelection): void {
  const { nonce, unprobed, outstanding, reservation, sentMs } = selection;
  if (reservation) {
    selection.probeLagMs = Math.min(
      context.nowMs - sentMs,
      getDelayMs(context, reservation.nodeIndex),
    );
  }
  for (const nodeIndex of unprobed) {
    outstanding.add(nodeIndex);
    sendPacket(context, context.state.roster.nodes[nodeIndex]!.id, { type: 'probe', nonce });
  }
  selection.unprobed = [];
  awaitReplies(context, selection, PROBE_TIMEOUT_MS);
}

/** Sets the deadline for the outstanding replies, or decides now if none is worth waiting for. */
function awaitReplies(context: Context, selection: NodeSelection, timeoutMs: number): void {
  if (listAwaited(context, selection).length > 0) {
    setDeadline(context, selection, timeoutMs);
    return;
  }
  if (selection.outstanding.size > 0) {
    selection.reason =
      'no distant node had reported a lower cost, so dshd did not wait for their replies';
  }
  decide(context, selection);
}

/**
 * Returns whether to wait longer for replies. Waiting is worthwhile if every node that has replied
 * is busy or worse, unless all remaining nodes are already known to be unresponsive.
 */
function shouldExtendDeadline(context: Context, selection: NodeSelection): boolean {
  const { latenciesMs, timeoutMs, request } = selection;
  if (timeoutMs === EXTENDED_TIMEOUT_MS) return false;
  const awaited = listAwaited(context, selection);
  if (awaited.every((nodeIndex) => context.state.unresponsive.has(nodeIndex))) return false;

  const evaluate = createEvaluator(context, selection);
  const hasFreeNode = [...latenciesMs.keys()].some((each) =>
    hasFreeCpu(evaluate(each), request.constraints),
  );
  return !hasFreeNode || expectsBetterReply(context, selection);
}

/** Returns whether a node that has yet to reply ranks before all that have. */
function expectsBetterReply(context: Context, selection: NodeSelection): boolean {
  const evaluate = createEvaluator(context, selection);
  const replied = [...selection.latenciesMs.keys()].map(evaluate);
  return [...selection.outstanding]
    .map(evaluate)
    .some((late) => replied.every((each) => ranksBefore(late, each)));
}

/**
 * Chooses the cheapest node that replied, and moves the reservation to it if necessary. If none of
 * those nodes is eligible, chooses by the last load reports instead.
 */
function decide(context: Context, selection: NodeSelection): void {
  const { random, state, nowMs } = context;
  const { latenciesMs, evaluations, outstanding, reservation } = selection;
  const replied = [...latenciesMs.keys()].map(createEvaluator(context, selection));
  const responsive = evaluations.filter(({ nodeIndex }) => !state.unresponsive.has(nodeIndex));
  const best =
    findCheapest(replied, random, reservation?.nodeIndex) ?? findCheapest(responsive, random);
  const nodeIndex = best?.nodeIndex ?? reservation!.nodeIndex;
  if (nodeIndex === reservation?.nodeIndex) {
    completeSelection(context, selection);
    return;
  }

  releaseReservation(context, selection);
  reserveOn(context, selection, nodeIndex);
  const isFinal = selection.hasMoved || canSkipReply(context, selection.request.constraints, best!);
  if (nodeIndex === state.selfIndex || isFinal) {
    completeSelection(context, selection);
    return;
  }

  selection.hasMoved = true;
  selection.sentMs = nowMs;
  outstanding.clear();
  outstanding.add(nodeIndex);
  setDeadline(context, selection, PROBE_TIMEOUT_MS);
}

/**
 * Reserves resources on a node: directly if it is the local node, otherwise with a RESERVE packet,
 * to which the node replies.
 */
function reserveOn(context: Context, selection: NodeSelection, nodeIndex: number): void {
  const { state } = context;
  const { nonce, request, outstanding } = selection;
  const { id: node } = state.roster.nodes[nodeIndex]!;
  state.lastJobId += 1;
  const job = state.lastJobId;
  selection.reservation = { nodeIndex, job };
  requestReservation(context, node, job, request.constraints, nonce);
  if (nodeIndex !== state.selfIndex) outstanding.add(nodeIndex);
}
