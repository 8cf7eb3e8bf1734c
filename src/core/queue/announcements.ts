/** Decides which pending requests a dispatcher announces to which nodes, in PENDING packets. */
import type { Context, PlacedJob } from '../state/daemon-state.ts';
import { sendPacket } from '../gossip/send.ts';
import { evaluateNodes, findCheapest } from '../placement/candidates.ts';
import { PROBE_TIMEOUT_MS } from '../placement/deadlines.ts';
import { createEvaluationContext, evaluateNode } from '../placement/evaluate.ts';
import { encodePendingRequests, PENDING_REQUESTS_MAX } from '../wire/queue-packets.ts';
import { listAccounts } from '../admission/accounts.ts';
import { canServe, getJobClass, type JobClassCache, resolveConstraints } from './capacity.ts';
import { receivePendingRequests } from '../admission/node-queue.ts';
import type { Account, PendingJob } from '../state/queue-state.ts';
import {
  getLender,
  isLarge,
  type PendingRequest,
  toResourceRequest,
} from '../wire/resource-request.ts';

/**
 * How many suitable nodes per tick get the pending requests of each _job class_ (jobs with the same
 * client and constraints) in a large cluster. Half are the cheapest, and half are random.
 */
const SAMPLED_NODES_MAX = 32;
/**
 * The fraction of an account's entries in a PENDING packet that is filled with its oldest jobs. The
 * remaining entries are filled with one job from each class that the packet does not include yet,
 * because such a job may fit where the oldest jobs do not.
 */
const OLDEST_JOBS_FRACTION = 2 / 3;

/** Announces a new pending job, unless it is in line for a head start. */
export function announceJob(context: Context, { job, classKey }: PendingJob): void {
  const { state } = context;
  if (state.headStart) return;
  if (state.pendingJobs.size === 1) {
    giveHeadStart(context);
    return;
  }

  // A node gets a fresh list after each of its offers, so only the first job of a class has to be
  // announced immediately. With very many classes, even that would cost too much.
  const classKeys = new Set<string>();
  for (const other of state.pendingJobs.values()) {
    if (other.job !== job) classKeys.add(other.classKey);
    if (classKeys.has(classKey) || classKeys.size > PENDING_REQUESTS_MAX) return;
  }
  sendPendingRequests(context);
}

/**
 * Announces only the first pending job, and only to its best node, which saves the offers of all
 * others. Jobs take turns like this until one finds no free CPU or has waited for PROBE_TIMEOUT_MS.
 */
export function giveHeadStart(context: Context): void {
  const { state } = context;
  const [pending] = state.pendingJobs.values();
  const nodeIndex = pending && findHeadStartNode(context, pending);
  if (!pending || nodeIndex === undefined) {
    sendPendingRequests(context);
    return;
  }
  state.headStart = { job: pending.job, nodeIndex, untilMs: pending.sinceMs + PROBE_TIMEOUT_MS };
  sendPendingRequestsTo(context, nodeIndex);
}

/** Returns the index of the best node for a job without GPUs, if that node has enough free CPUs. */
function findHeadStartNode(
  { state, nowMs, random }: Context,
  { request }: PendingJob,
): number | undefined {
  if (request.constraints.wait!.gpus !== 0) return undefined;
  const evaluations = evaluateNodes(createEvaluationContext(state, request, nowMs), random);
  const best = findCheapest(evaluations, random);
  if (!best) return undefined;
  // Round down, because a node tolerates a little load from outside its queue.
  const isFull = Math.floor(best.node.load) + request.constraints.cpus > best.node.cpus;
  return isFull ? undefined : best.nodeIndex;
}

/**
 * Sends pending requests to the nodes that could run the jobs. Also updates the nodes whose queues
 * still hold earlier requests from this dispatcher.
 */
export function sendPendingRequests(context: Context, classes: JobClassCache = new Map()): void {
  const { state, random } = context;
  state.headStart = undefined;
  if (state.pendingJobs.size === 0 && state.announcements.size === 0) return;

  const targets = new Set<number>();
  for (const pending of state.pendingJobs.values()) getJobClass(context, classes, pending);
  for (const { nodeIndexes } of classes.values()) {
    for (const nodeIndex of sample(nodeIndexes, SAMPLED_NODES_MAX, random)) targets.add(nodeIndex);
  }
  const claimedNodes = assignClaims(context, classes);
  for (const id of claimedNodes) targets.add(state.roster.indexById.get(id)!);
  for (const id of state.announcements.keys()) {
    const nodeIndex = state.roster.indexById.get(id);
    if (nodeIndex === undefined) state.announcements.delete(id);
    else targets.add(nodeIndex);
  }

  const accounts = listAccounts(state);
  for (const nodeIndex of targets) sendPendingRequestsTo(context, nodeIndex, accounts);
}

/**
 * Sends a node the pending requests that it could run. Every account gets an equal part of the
 * packet. An empty list removes this dispatcher's jobs from the node's queue.
 */
export function sendPendingRequestsTo(
  context: Context,
  nodeIndex: number,
  accounts = listAccounts(context.state),
): void {
  const { state } = context;
  const { id } = state.roster.nodes[nodeIndex]!;
  const countMax = Math.max(1, Math.floor(PENDING_REQUESTS_MAX / accounts.length));
  const requests = accounts
    .flatMap((account) => selectRequests(context, nodeIndex, account, countMax))
    .slice(0, PENDING_REQUESTS_MAX);

  if (requests.length === 0) state.announcements.delete(id);
  else state.announcements.set(id, { isAnswered: nodeIndex === state.selfIndex });

  if (nodeIndex === state.selfIndex) receivePendingRequests(context, id, requests);
  else sendPacket(context, id, { type: 'pending', encoded: encodePendingRequests(requests) });
}

/**
 * Moves the account of a finished job behind those that hold as much, and tells the job's node.
 * Call this before the node releases the job's resources, because it offers them again immediately.
 */
export function endTurn(context: Context, { account, node }: PlacedJob): void {
  const { state, nowMs } = context;
  if (account === undefined) return;
  const siblings = [...state.pendingJobs.values()].filter((each) => each.account === account);
  for (const pending of siblings) pending.turnMs = nowMs;
  const nodeIndex = state.roster.indexById.get(node);
  if (siblings.length > 0 && nodeIndex !== undefined) sendPendingRequestsTo(context, nodeIndex);
}

function selectRequests(
  context: Context,
  nodeIndex: number,
  { jobs, held, turnMs }: Account<PendingJob>,
  countMax: number,
): PendingRequest[] {
  const { state, nowMs } = context;
  const { headStart } = state;
  const isServableByClass = new Map<string, boolean>();
  const requests: PendingRequest[] = [];
  // The older jobs may be waiting for a borrower's parent, so they must not crowd the borrower out.
  const rank = ({ request }: PendingJob): number => (getLender(request.constraints) ? 0 : 1);
  const ordered = jobs.toSorted((a, b) => rank(a) - rank(b));
  for (const { request, classKey, job, account, submittedMs, claimedNode } of ordered) {
    if (requests.length === countMax) break;
    if (headStart && (headStart.job !== job || headStart.nodeIndex !== nodeIndex)) continue;
    if (requests.length >= countMax * OLDEST_JOBS_FRACTION && isServableByClass.has(classKey)) {
      continue;
    }

    const resources = toResourceRequest(resolveConstraints(context, nodeIndex, request));
    if (!isServableByClass.has(classKey)) {
      const evaluation = evaluateNode(createEvaluationContext(state, request, nowMs), nodeIndex);
      isServableByClass.set(classKey, canServe(state, evaluation, resources));
    }
    if (!isServableByClass.get(classKey)) continue;

    const hasClaim = claimedNode === state.roster.nodes[nodeIndex]!.id;
    const waitedMs = nowMs - submittedMs;
    const accountWaitedMs = nowMs - turnMs;
    requests.push({ job, resources, waitedMs, hasClaim, account, held, accountWaitedMs });
  }
  return requests;
}

/**
 * Gives each job that could starve a _claim_ on one node, and returns the IDs of the claimed nodes.
 * As other jobs finish on a claimed node, the node sets their resources aside until the claiming
 * job fits.
 *
 * A job could starve if it must wait for several other jobs to finish: either its request is large
 * (`isLarge`), or it is waiting for a shared GPU.
 */
function assignClaims(context: Context, classes: JobClassCache): Iterable<number> {
  const { roster, pendingJobs } = context.state;
  const claimCounts = new Map<number, number>();
  const countClaims = (id: number): number => claimCounts.get(id) ?? 0;
  const addClaim = (id: number): void => {
    claimCounts.set(id, countClaims(id) + 1);
  };

  const unclaimed: PendingJob[] = [];
  for (const pending of pendingJobs.values()) {
    const { nodeIndexes, emptiestGpuNodeIndex } = getJobClass(context, classes, pending);
    if (emptiestGpuNodeIndex !== undefined) {
      pending.claimedNode = roster.nodes[emptiestGpuNodeIndex]!.id;
    } else if (!isLarge(toResourceRequest(pending.request.constraints))) {
      continue;
    }
    const nodeIndex =
      pending.claimedNode === undefined ? undefined : roster.indexById.get(pending.claimedNode);
    if (nodeIndex !== undefined && nodeIndexes.includes(nodeIndex)) {
      addClaim(pending.claimedNode!);
    } else {
      unclaimed.push(pending);
    }
  }

  for (const pending of unclaimed) {
    const { nodeIndexes } = getJobClass(context, classes, pending);
    const ids = nodeIndexes.map((nodeIndex) => roster.nodes[nodeIndex]!.id);
    const [leastClaimed] = ids.toSorted((a, b) => countClaims(a) - countClaims(b));
    pending.claimedNode = leastClaimed;
    if (leastClaimed !== undefined) addClaim(leastClaimed);
  }
  return claimCounts.keys();
}

function sample(
  nodeIndexes: readonly number[],
  count: number,
  random: () => number,
): readonly number[] {
  const remaining = [...nodeIndexes];
  const cheapest = remaining.splice(0, count / 2);
  while (remaining.length > count / 2) remaining.splice(Math.floor(random() * remaining.length), 1);
  return [...cheapest, ...remaining];
}
