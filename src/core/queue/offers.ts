/**
 * The dispatcher's choice among offers: the policy's cheapest node wins, as for an immediate job.
 *
 * The first offer usually comes from the nearest node rather than the best one, and a full node sends
 * nothing. So the dispatcher probes every better node that has made no offer. A node sends its offers
 * before it replies, so a reply alone means that it has no room for the job.
 */
import type { Context, DaemonState } from '../state/daemon-state.ts';
import { createNonce, sendPacket } from '../gossip/send.ts';
import type { GrantedGpu } from '../gpus.ts';
import { requestReservation } from '../placement/reservations.ts';
import { evaluateNodes, findCheapest, ranksBefore } from '../placement/candidates.ts';
import { createEvaluationContext, evaluateNode, hasFreeCpu } from '../placement/evaluate.ts';
import { recordOfferChoice } from '../placement/explain.ts';
import type { Evaluation } from '../state/placement-state.ts';
import { recordPlacement } from '../placement/responses.ts';
import { addCpus } from '../wire/constraints.ts';
import { giveHeadStart, sendPendingRequests, sendPendingRequestsTo } from './announcements.ts';
import { resolveConstraints } from './capacity.ts';
import { applyGrant } from '../load/free-resources.ts';
import { removeOffer } from '../admission/node-queue.ts';
import type { PendingJob } from '../state/queue-state.ts';
import { getLender } from '../wire/resource-request.ts';

/**
 * The longest wait for better nodes, which is half the lifetime of an offer. A node that misses it is
 * unresponsive, so later jobs do not wait for it again.
 */
const OFFER_WINDOW_MS = 500;

/** Handles a node's offer of resources for a job, declining it if the job is no longer pending. */
export function receiveOffer(
  context: Context,
  nodeIndex: number,
  job: number,
  gpus: readonly GrantedGpu[],
): void {
  const { state, nowMs } = context;
  const pending = state.pendingJobs.get(job);
  if (pending) {
    pending.offers.set(nodeIndex, gpus);
    pending.chooseAtMs = Math.min(pending.chooseAtMs, nowMs + OFFER_WINDOW_MS, pending.untilMs);
  } else if (state.jobs.get(job)?.node !== state.roster.nodes[nodeIndex]!.id) {
    declineOffer(context, nodeIndex, job);
  }
}

/** Handles a REPLY from the node with the ID `node`, in case it answers a probe for offers. */
export function receiveProbeReply(
  { announcements }: DaemonState,
  node: number,
  nonce: number,
): void {
  const announcement = announcements.get(node);
  if (announcement?.probeNonce === nonce) announcement.isAnswered = true;
}

/**
 * Places the next job that has offers, unless it has to wait for a better one. Returns whether the
 * local queue may have changed. Jobs choose one at a time, because declined offers go to the next.
 */
export function placeNextJob(context: Context): boolean {
  const { state, nowMs, random } = context;
  const offered = [...state.pendingJobs.values()].filter(({ offers }) => offers.size > 0);
  const pending = offered.find(({ chooseAtMs }) => chooseAtMs <= nowMs) ?? offered[0];
  if (!pending) return false;

  const evaluationContext = createEvaluationContext(state, pending.request, nowMs);
  const evaluate = (nodeIndex: number) => evaluateNode(evaluationContext, nodeIndex);
  const best = findCheapest([...pending.offers.keys()].map(evaluate), random);
  if (!best) {
    declineOffers(context, pending);
    return false;
  }

  const evaluations = evaluateNodes(evaluationContext, random);
  const better = evaluations.filter((each) => ranksBefore(each, best));
  if (state.headStart && better.length > 0 && !hasFreeCpu(best, pending.request.constraints)) {
    // The node with the head start has turned out to be busy.
    sendPendingRequests(context);
    return true;
  }

  const awaited = probeForOffers(context, better);
  if (awaited.length > 0 && nowMs < pending.chooseAtMs) return false;
  for (const { nodeIndex } of awaited) state.unresponsive.add(nodeIndex);
  state.counters.probesMissed += awaited.length;

  recordOfferChoice(evaluationContext, pending.job, evaluations, best);
  acceptOffer(context, pending, best.nodeIndex);
  declineOffers(context, pending);
  if (state.headStart) giveHeadStart(context);
  return true;
}

/** Returns those of `nodes` whose offers may still be on their way, and probes each of them once. */
function probeForOffers(context: Context, nodes: readonly Evaluation[]): Evaluation[] {
  const awaited: Evaluation[] = [];
  for (const node of nodes) {
    const { id } = context.state.roster.nodes[node.nodeIndex]!;
    const announcement = context.state.announcements.get(id);
    if (!announcement || announcement.isAnswered) continue;
    awaited.push(node);
    if (announcement.probeNonce === undefined) {
      announcement.probeNonce = createNonce(context.random);
      sendPacket(context, id, { type: 'probe', nonce: announcement.probeNonce });
    }
  }
  return awaited;
}

function acceptOffer(context: Context, pending: PendingJob, nodeIndex: number): void {
  const { state, effects } = context;
  const { job, sinceMs, offers, request } = pending;
  const { id: node } = state.roster.nodes[nodeIndex]!;
  const constraints = resolveConstraints(context, nodeIndex, request);
  const gpus = offers.get(nodeIndex)!;
  offers.delete(nodeIndex);
  state.pendingJobs.delete(job);

  // Borrowed CPUs are already reserved, for the parent.
  const lentCpus =
    nodeIndex === state.selfIndex && getLender(constraints) ? constraints.wait!.parent!.cpus : 0;
  const cpus = Math.max(0, addCpus(constraints.cpus, -lentCpus));
  requestReservation(context, node, job, { ...constraints, cpus }, createNonce(context.random));
  // The next job may choose before the node has sent its new list of GPUs.
  const reportedGpus = state.gpus.get(node);
  if (reportedGpus) state.gpus.set(node, gpus.reduce(applyGrant, reportedGpus));

  state.counters.placements += 1;
  const placement = recordPlacement(context, { ...request, constraints }, nodeIndex, job, sinceMs, {
    ...(gpus.length > 0 && { gpus }),
    ...(constraints.isExclusive && { cpus: constraints.cpus }),
  });
  sendPendingRequestsTo(context, nodeIndex);
  effects.push({
    type: 'reply',
    client: request.client,
    reply: { op: 'placed', id: request.id, ...placement },
  });
}

/** Declines all of a job's open offers. */
export function declineOffers(context: Context, pending: PendingJob): void {
  for (const nodeIndex of pending.offers.keys()) declineOffer(context, nodeIndex, pending.job);
  pending.offers.clear();
  pending.chooseAtMs = Infinity;
}

function declineOffer(context: Context, nodeIndex: number, job: number): void {
  const { state } = context;
  const { id: node } = state.roster.nodes[nodeIndex]!;
  // The node's list is outdated. Replace it first, or the node would repeat the offer.
  sendPendingRequestsTo(context, nodeIndex);
  if (nodeIndex === state.selfIndex) removeOffer(state.queue, node, job);
  else sendPacket(context, node, { type: 'release', job });
}
