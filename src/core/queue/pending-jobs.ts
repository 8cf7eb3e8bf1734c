/**
 * The dispatcher's side of queueing: the pending jobs of local clients.
 *
 * The dispatcher announces a job's resource request to the nodes that have the capacity for it.
 * This _pending request_ goes out in a PENDING packet, immediately and then on every tick. The
 * dispatcher accepts one of the resulting offers and declines the rest.
 */
import { formatDuration } from '../text/quantity.ts';
import { sendPacket } from '../gossip/send.ts';
import type { Context, DaemonState } from '../daemon-state.ts';
import type { GrantedGpu } from '../gpus.ts';
import { registerFinish, registerJob } from '../jobs/job-registry.ts';
import { needsLock } from '../load/resource-locks.ts';
import { recordPlacement, refuse } from '../placement/responses.ts';
import { recordOfferDecision } from '../placement/explain.ts';
import type { PlacementRequest } from '../placement/placement-state.ts';
import { encodePendingRequests, PENDING_REQUESTS_MAX } from '../wire/queue-packets.ts';
import type { JobConstraints } from '../wire/constraints.ts';
import {
  canServe,
  computeJobClass,
  unsatisfiableReason,
  createQueueEvaluationContext,
  getJobClass,
  resolveConstraints,
  type JobClassCache,
} from './capacity.ts';
import { acceptOffer, addOffer, declineOffer, findBestOffer } from './offers.ts';
import { receivePendingRequests } from './node-queue.ts';
import { describeResources, describePendingReason } from './pending-reasons.ts';
import { isLarge, toResourceRequest, type PendingRequest } from './resource-request.ts';
import type { PendingJob } from './queue-state.ts';

/**
 * In a large cluster, the pending requests of each _job class_ (jobs with the same client and
 * constraints) go to a sample of this many suitable nodes per tick.
 */
const SAMPLED_NODES_MAX = 32;
/**
 * How many entries of a PENDING packet are filled with the oldest jobs. The remaining entries are
 * filled with one job from each class that the packet does not include yet, because such a job may
 * fit where the oldest jobs do not.
 */
const OLDEST_JOBS_MAX = PENDING_REQUESTS_MAX - 24;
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
  const sinceMs = resolveQueueTime(context, client, waitedMs);
  const { availability } = computeJobClass(context, request);
  const reason = describePendingReason(
    toResourceRequest(constraints),
    state.pendingJobs.size,
    availability,
  );
  // The class includes the client, because that client's remote shell may not reach every node.
  const classKey = JSON.stringify([
    client,
    { ...constraints, wait: toResourceRequest(constraints) },
  ]);
  // A node gets a fresh list of pending requests after each of its offers, so only the first job of
  // a class has to be announced now.
  const canDeferAnnouncement =
    state.pendingJobs.size > PENDING_REQUESTS_MAX ||
    [...state.pendingJobs.values()].some((pending) => pending.classKey === classKey);
  state.pendingJobs.set(job, {
    request,
    classKey,
    job,
    sinceMs,
    untilMs: nowMs - waitedMs + limitMs,
    claimedNode: undefined,
    reason,
    offers: new Map(),
    chooseAtMs: Infinity,
  });
  state.clients.get(client)?.jobs.add(job);
  const { cpus, gpus } = toResourceRequest(constraints);
  registerJob(state.registry, { job, node: '', cpus, gpus, placedMs: sinceMs }, label);
  effects.push({ type: 'reply', client, reply: { op: 'pending', id, job, reason } });
  if (!canDeferAnnouncement) sendPendingRequests(context, new Map());
}

/**
 * Returns the time from which a job counts as queued.
 *
 * A client could lie about how long it has waited, so `waitedMs` is trusted only while a restarted
 * daemon rebuilds its queue. After that, a job keeps an earlier time only if it is a retry: when a
 * queued job is placed but fails to start, the daemon retains that job's queue time for the same
 * client.
 */
function resolveQueueTime({ state, nowMs }: Context, client: number, waitedMs: number): number {
  if (nowMs - state.startedMs < RECOVERY_MS) return nowMs - waitedMs;
  return (waitedMs > 0 && state.clients.get(client)!.retainedQueueTimes.shift()) || nowMs;
}

/**
 * Removes a pending job because its client disconnected or canceled it. Returns false if the client
 * has no such job.
 */
export function withdrawJob(context: Context, client: number, job: number): boolean {
  const pending = context.state.pendingJobs.get(job);
  if (pending?.request.client !== client) return false;
  dequeueAndRefuse(context, pending, 'the request was withdrawn');
  return true;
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
  else if (state.jobs.get(job)?.node !== node) declineOffer(context, node, job);
  chooseOffers(context);
  // Resend the pending requests to the node, so that the node knows which job is next.
  sendPendingRequestsTo(context, nodeIndex);
}

/** Places each pending job that has finished collecting offers, and declines its other offers. */
export function chooseOffers(context: Context): void {
  const { state, nowMs } = context;
  for (const pending of state.pendingJobs.values()) {
    if (pending.chooseAtMs > nowMs) continue;
    const best = findBestOffer(state, pending);
    placePendingJob(context, pending, best);
    for (const node of pending.offers.keys()) {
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

/**
 * Sends pending requests to the nodes that could run the jobs. Also updates the nodes whose queues
 * still hold earlier requests from this dispatcher.
 */
function sendPendingRequests(context: Context, classes: JobClassCache): void {
  const { state, random } = context;
  if (state.pendingJobs.size === 0 && state.nodesWithPendingRequests.size === 0) return;
  const targets = new Set<number>();
  for (const pending of state.pendingJobs.values()) getJobClass(context, classes, pending);
  for (const { nodeIndexes } of classes.values()) {
    for (const nodeIndex of sample(nodeIndexes, SAMPLED_NODES_MAX, random)) targets.add(nodeIndex);
  }
  for (const id of assignClaims(context, classes)) targets.add(state.roster.indexById.get(id)!);
  for (const id of state.nodesWithPendingRequests) {
    const nodeIndex = state.roster.indexById.get(id);
    if (nodeIndex === undefined) state.nodesWithPendingRequests.delete(id);
    else targets.add(nodeIndex);
  }
  for (const nodeIndex of targets) sendPendingRequestsTo(context, nodeIndex);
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
  let jobsAhead = 0;
  for (const pending of state.pendingJobs.values()) {
    const { request, job } = pending;
    const { client, id, constraints } = request;
    // Jobs that need only a free CPU get no updates, because they wait only briefly and hundreds of
    // them may be pending.
    const hasGpus = constraints.wait?.gpus !== 0;
    if (!hasGpus && !needsLock(constraints)) continue;
    const reason = describePendingReason(
      toResourceRequest(constraints),
      jobsAhead,
      getJobClass(context, classes, pending).availability,
    );
    if (hasGpus) jobsAhead += 1;
    if (reason === pending.reason) continue;
    pending.reason = reason;
    effects.push({ type: 'reply', client, reply: { op: 'pending', id, job, reason } });
  }
}

/**
 * Returns the next time at which a pending job times out or the dispatcher must choose among a
 * job's offers. Returns Infinity if there is no such time.
 */
export function nextPendingDeadline(pendingJobs: ReadonlyMap<number, PendingJob>): number {
  let deadlineMs = Infinity;
  for (const { untilMs, chooseAtMs } of pendingJobs.values()) {
    deadlineMs = Math.min(deadlineMs, untilMs, chooseAtMs);
  }
  return deadlineMs;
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

/**
 * Sends a node the pending requests of the oldest jobs that it could run. An empty list removes
 * this dispatcher's jobs from the node's queue.
 */
function sendPendingRequestsTo(context: Context, nodeIndex: number): void {
  const { state, nowMs } = context;
  const { id } = state.roster.nodes[nodeIndex]!;
  const isServableByClass = new Map<string, boolean>();
  const pendingRequests: PendingRequest[] = [];
  for (const {
    request,
    classKey,
    job,
    sinceMs,
    claimedNode: claimed,
  } of state.pendingJobs.values()) {
    if (pendingRequests.length === PENDING_REQUESTS_MAX) break;
    if (pendingRequests.length >= OLDEST_JOBS_MAX && isServableByClass.has(classKey)) continue;
    const resources = toResourceRequest(resolveConstraints(state, nodeIndex, request.constraints));
    const isServable =
      isServableByClass.get(classKey) ??
      canServe(createQueueEvaluationContext(context, request), nodeIndex, resources);
    isServableByClass.set(classKey, isServable);
    if (!isServable) continue;
    pendingRequests.push({ job, resources, waitedMs: nowMs - sinceMs, hasClaim: claimed === id });
  }
  if (pendingRequests.length === 0) state.nodesWithPendingRequests.delete(id);
  else state.nodesWithPendingRequests.add(id);
  if (nodeIndex === state.selfIndex) receivePendingRequests(context, id, pendingRequests);
  else
    sendPacket(context, id, { type: 'pending', encoded: encodePendingRequests(pendingRequests) });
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
  const countClaim = (id: number): unknown => claimCounts.set(id, (claimCounts.get(id) ?? 0) + 1);
  const unclaimed: PendingJob[] = [];
  for (const pending of pendingJobs.values()) {
    const { nodeIndexes, emptiestGpuNodeIndex } = getJobClass(context, classes, pending);
    if (emptiestGpuNodeIndex !== undefined)
      pending.claimedNode = roster.nodes[emptiestGpuNodeIndex]!.id;
    else if (!isLarge(toResourceRequest(pending.request.constraints))) continue;
    const nodeIndex =
      pending.claimedNode === undefined ? undefined : roster.indexById.get(pending.claimedNode);
    if (nodeIndex !== undefined && nodeIndexes.includes(nodeIndex))
      countClaim(pending.claimedNode!);
    else unclaimed.push(pending);
  }
  for (const pending of unclaimed) {
    const ids = getJobClass(context, classes, pending).nodeIndexes.map(
      (nodeIndex) => roster.nodes[nodeIndex]!.id,
    );
    const [leastClaimed] = ids.toSorted(
      (a, b) => (claimCounts.get(a) ?? 0) - (claimCounts.get(b) ?? 0),
    );
    pending.claimedNode = leastClaimed;
    if (leastClaimed !== undefined) countClaim(leastClaimed);
  }
  return claimCounts.keys();
}

function sample(
  nodeIndexes: readonly number[],
  count: number,
  random: () => number,
): readonly number[] {
  const remaining = [...nodeIndexes];
  while (remaining.length > count) remaining.splice(Math.floor(random() * remaining.length), 1);
  return remaining;
}
