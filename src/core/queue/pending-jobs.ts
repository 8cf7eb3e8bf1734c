/**
 * The dispatcher's side of queueing: the pending jobs of local clients.
 *
 * The dispatcher announces a job's resource request to the nodes that have the capacity for it.
 * This _pending request_ goes out in a PENDING packet, immediately and then on every tick. The
 * dispatcher accepts one of the resulting offers and declines the rest.
 */
import { formatDuration } from '../text/quantity.ts';
import type { Context, DaemonState } from '../daemon-state.ts';
import type { GrantedGpu } from '../gpus.ts';
import { registerFinish, registerJob } from '../jobs/job-registry.ts';
import { needsLock } from '../load/resource-locks.ts';
import { recordPlacement, refuse } from '../placement/responses.ts';
import { recordOfferDecision } from '../placement/explain.ts';
import type { PlacementRequest } from '../placement/placement-state.ts';
import { PENDING_REQUESTS_MAX } from '../wire/queue-packets.ts';
import type { JobConstraints } from '../wire/constraints.ts';
import {
  computeJobClass,
  unsatisfiableReason,
  getJobClass,
  resolveConstraints,
  type JobClassCache,
} from './capacity.ts';
import { acceptOffer, addOffer, declineOffer, findBestOffer } from './offers.ts';
import { getAccountId, resolveSubmissionTime } from './accounts.ts';
import { sendPendingRequests, sendPendingRequestsTo } from './announcements.ts';
import { describeResources } from './pending-reasons.ts';
import { toResourceRequest } from './resource-request.ts';
import type { PendingJob } from './queue-state.ts';

/**
 * For this long after startup, the daemon trusts what clients say about how long their jobs have
 * already waited. That is long enough, because agents notice within a second that the daemon has
 * restarted.
 */
const RECOVERY_MS = 10_000;

/**
 * Returns whether a job must go through the queue rather than through direct placement
 * (`choose-node.ts`).
 *
 * While nothing is pending, a `--wait` job without GPUs or dedicated CPUs is placed directly, which
 * needs far fewer packets. The job is queued only if direct placement finds no free CPU.
 */
export function mustQueue(
  { pendingJobs }: DaemonState,
  { wait, hasDedicatedCpus }: JobConstraints,
): boolean {
  return wait !== undefined && (wait.gpus > 0 || hasDedicatedCpus || pendingJobs.size > 0);
}

/**
 * Queues a job and sends the client its pending reason, or refuses the job if its request is
 * unsatisfiable.
 */
export function enqueueJob(context: Context, request: PlacementRequest): void {
  const { state, nowMs, effects } = context;
  const { client, id, constraints, label } = request;
  const unsatisfiable = unsatisfiableReason(context, request);
  if (unsatisfiable !== undefined) {
    refuse(context, request, unsatisfiable);
    return;
  }
  const { waitedMs = 0, limitMs = Infinity } = constraints.wait ?? {};
  state.lastJobId += 1;
  const job = state.lastJobId;
  const isDetached = label?.detached !== undefined;
  const sinceMs = resolveQueueTime(context, client, waitedMs, isDetached);
  const resources = toResourceRequest(constraints);
  const reason = describeResources(resources) + computeJobClass(context, request).availability;
  const account = getAccountId(label?.user ?? '', resources.gpus);
  // The class includes the client, because that client's remote shell may not reach every node.
  const classKey = JSON.stringify([client, account, { ...constraints, wait: resources }]);
  const isDeferred = canDeferAnnouncement(state, classKey);
  state.pendingJobs.set(job, {
    request,
    classKey,
    job,
    account,
    submittedMs: isDetached ? resolveSubmissionTime(context, request) : sinceMs,
    turnMs: sinceMs,
    sinceMs,
    untilMs: nowMs - waitedMs + limitMs,
    claimedNode: undefined,
    reason,
    offers: new Map(),
    chooseAtMs: Infinity,
  });
  state.clients.get(client)?.jobs.add(job);
  const { cpus, gpus } = resources;
  registerJob(state.registry, { job, node: '', cpus, gpus, placedMs: sinceMs }, label);
  effects.push({ type: 'reply', client, reply: { op: 'pending', id, job, reason } });
  if (!isDeferred) sendPendingRequests(context, new Map());
}

/**
 * A node gets a fresh list of pending requests after each of its offers, so only the first job of a
 * class has to be announced immediately. With very many classes, even that would cost too much.
 */
function canDeferAnnouncement({ pendingJobs }: DaemonState, classKey: string): boolean {
  const classKeys = new Set<string>();
  for (const pending of pendingJobs.values()) {
    classKeys.add(pending.classKey);
    if (pending.classKey === classKey || classKeys.size > PENDING_REQUESTS_MAX) return true;
  }
  return false;
}

/**
 * Returns the time from which a job counts as queued.
 *
 * A client could lie about how long it has waited, so `waitedMs` is trusted only while a restarted
 * daemon rebuilds its queue. After that, a job keeps an earlier time only if it is a retry: when a
 * queued job is placed but fails to start, the daemon retains that job's queue time for the same
 * client. The `waitedMs` of a detached job is never trusted, because it is not time in this queue.
 */
function resolveQueueTime(
  { state, nowMs }: Context,
  client: number,
  waitedMs: number,
  isDetached: boolean,
): number {
  if (!isDetached && nowMs - state.startedMs < RECOVERY_MS) return nowMs - waitedMs;
  return (waitedMs > 0 && state.clients.get(client)!.retainedQueueTimes.shift()) || nowMs;
}

/** Removes a pending job because its client disconnected or canceled it. Ignores unknown jobs. */
export function withdrawJob(context: Context, client: number, job: number): void {
  const pending = context.state.pendingJobs.get(job);
  if (pending?.request.client !== client) return;
  dequeueAndRefuse(context, pending, 'the request was withdrawn');
}

/** Handles a node's offer of resources for a job, declining it if the job is no longer pending. */
export function receiveOffer(
  context: Context,
  nodeIndex: number,
  job: number,
  gpus: readonly GrantedGpu[],
): void {
  const { state } = context;
  const { id: node } = state.roster.nodes[nodeIndex]!;
  const pending = state.pendingJobs.get(job);
  if (pending) addOffer(context, pending, node, gpus);
  else {
    // The node's list is outdated. Replace it first, or the node would repeat the offer.
    sendPendingRequestsTo(context, nodeIndex);
    if (state.jobs.get(job)?.node !== node) declineOffer(context, node, job);
  }
  chooseOffers(context);
}

/** Places each pending job that has finished collecting offers, and declines its other offers. */
export function chooseOffers(context: Context): void {
  const { state, nowMs } = context;
  for (const pending of state.pendingJobs.values()) {
    if (pending.chooseAtMs > nowMs) continue;
    const best = findBestOffer(state, pending);
    placePendingJob(context, pending, best);
    for (const node of pending.offers.keys()) {
      // Tell the node which job is next.
      sendPendingRequestsTo(context, state.roster.indexById.get(node)!);
      if (node !== best) declineOffer(context, node, pending.job);
    }
  }
}

function placePendingJob(context: Context, pending: PendingJob, node: number): void {
  const { state, effects } = context;
  const { job, sinceMs, offers } = pending;
  const nodeIndex = state.roster.indexById.get(node)!;
  const constraints = resolveConstraints(state, nodeIndex, pending.request.constraints);
  const request = { ...pending.request, constraints };
  const { client, id } = request;
  state.pendingJobs.delete(job);
  acceptOffer(context, node, { ...pending, request });
  state.counters.placements += 1;
  const gpus = offers.get(node)!;
  const placement = recordPlacement(context, request, nodeIndex, job, sinceMs, {
    ...(gpus.length > 0 && { gpus }),
    ...(constraints.isExclusive && { cpus: constraints.cpus }),
  });
  recordOfferDecision(context, request, nodeIndex, job);
  effects.push({ type: 'reply', client, reply: { op: 'placed', id, ...placement } });
}

/**
 * Resends the requests of all pending jobs and updates their pending reasons. Call this on every
 * tick.
 */
export function refreshPendingJobs(context: Context): void {
  const classes: JobClassCache = new Map();
  sendPendingRequests(context, classes);
  reportPendingReasons(context, classes);
}

/** Refuses the pending jobs whose time limit has passed. */
export function expirePendingJobs(context: Context): void {
  const { state, nowMs } = context;
  for (const pending of state.pendingJobs.values()) {
    if (pending.untilMs > nowMs) continue;
    const { constraints } = pending.request;
    const limit = formatDuration(constraints.wait!.limitMs!);
    const resources = toResourceRequest(constraints);
    const holders =
      resources.gpus === 0 ? computeJobClass(context, pending.request).availability : '';
    const reason = `timed out after ${limit}: no node had ${describeResources(resources)} free`;
    dequeueAndRefuse(context, pending, `${reason}${holders}`);
  }
}

/**
 * Sends each job's pending reason to its client, if the reason has changed.
 *
 * A queued job stays pending even if the GPUs that it needs disappear for a while, because a driver
 * update or a reboot may be in progress.
 */
function reportPendingReasons(context: Context, classes: JobClassCache): void {
  const { state, effects } = context;
  for (const pending of state.pendingJobs.values()) {
    const { request, job } = pending;
    const { client, id, constraints } = request;
    // Jobs that need only a free CPU get no updates, because they wait only briefly and hundreds of
    // them may be pending.
    if (constraints.wait?.gpus === 0 && !needsLock(constraints)) continue;
    const { availability } = getJobClass(context, classes, pending);
    const reason = describeResources(toResourceRequest(constraints)) + availability;
    if (reason === pending.reason) continue;
    pending.reason = reason;
    effects.push({ type: 'reply', client, reply: { op: 'pending', id, job, reason } });
  }
}

function dequeueAndRefuse(
  context: Context,
  { job, request, offers }: PendingJob,
  reason: string,
): void {
  const { state, nowMs } = context;
  state.pendingJobs.delete(job);
  state.clients.get(request.client)?.jobs.delete(job);
  for (const node of offers.keys()) declineOffer(context, node, job);
  registerFinish(state.registry, job, 'not started', nowMs);
  refuse(context, request, reason);
}
