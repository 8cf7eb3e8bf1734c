/**
 * The dispatcher's side of queueing: the pending jobs of local clients.
 *
 * The dispatcher announces a job's resource request to the nodes that have the capacity for it.
 * This _pending request_ goes out in a PENDING packet, immediately and then on every tick. The
 * dispatcher accepts the best of the resulting offers (`offers.ts`).
 */
import { formatDuration } from '../text/quantity.ts';
import type { Context } from '../state/daemon-state.ts';
import { registerFinish, registerJob } from '../jobs/job-registry.ts';
import { refuse } from '../placement/responses.ts';
import type { PlacementRequest } from '../state/placement-state.ts';
import { computeJobClass, checkSatisfiable, getJobClass, type JobClassCache } from './capacity.ts';
import { declineOffers } from './offers.ts';
import { getAccountId, resolveSubmissionTime } from '../admission/accounts.ts';
import { announceJob, sendPendingRequests } from './announcements.ts';
import { describeResources } from './pending-reasons.ts';
import { toResourceRequest } from '../wire/resource-request.ts';
import type { PendingJob } from '../state/queue-state.ts';

/**
 * How long after startup the daemon trusts what clients say about how long their jobs have already
 * waited. That is long enough, because agents notice within a second that the daemon has restarted.
 */
const RECOVERY_MS = 10_000;

/**
 * Queues a job and sends the client its pending reason, or refuses the job if its request is
 * unsatisfiable.
 */
export function enqueueJob(context: Context, request: PlacementRequest): void {
  const { state, effects } = context;
  const { client, id, constraints, label } = request;
  const satisfiable = checkSatisfiable(context, request);
  if (!satisfiable.ok) {
    refuse(context, request, satisfiable.reason);
    return;
  }

  const pending = createPendingJob(context, request, satisfiable.value);
  const { job, sinceMs, reason } = pending;
  state.pendingJobs.set(job, pending);
  state.clients.get(client)?.jobs.add(job);
  const { cpus, gpus } = toResourceRequest(constraints);
  registerJob(state.registry, { job, node: '', cpus, gpus, placedMs: sinceMs }, label);

  effects.push({ type: 'reply', client, reply: { op: 'pending', id, job, reason } });
  announceJob(context, pending);
}

/** Gives a request its job ID and its position in the queue. */
function createPendingJob(
  context: Context,
  request: PlacementRequest,
  isSatisfiable: boolean,
): PendingJob {
  const { state, nowMs } = context;
  const { client, constraints, label } = request;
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
  return {
    request,
    classKey,
    job,
    account,
    submittedMs: isDetached ? resolveSubmissionTime(context, request) : sinceMs,
    turnMs: sinceMs,
    sinceMs,
    untilMs: nowMs - waitedMs + limitMs,
    claimedNode: undefined,
    isSatisfiable,
    reason,
    offers: new Map(),
    chooseAtMs: Infinity,
  };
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
  if (waitedMs === 0) return nowMs;
  const retainedMs = state.clients.get(client)!.retainedQueueTimes.shift();
  return retainedMs || nowMs;
}

/** Removes a pending job because its client disconnected or canceled it. Ignores unknown jobs. */
export function withdrawJob(context: Context, client: number, job: number): void {
  const pending = context.state.pendingJobs.get(job);
  if (pending?.request.client !== client) return;
  dequeueAndRefuse(context, pending, 'the request was withdrawn');
}

/**
 * Refuses the pending jobs that have turned out to be unsatisfiable. Resends the requests of the
 * others, and updates their pending reasons. Call this on every tick.
 */
export function refreshPendingJobs(context: Context): void {
  for (const pending of context.state.pendingJobs.values()) {
    if (pending.isSatisfiable) continue;
    const satisfiable = checkSatisfiable(context, pending.request);
    if (satisfiable.ok) pending.isSatisfiable = satisfiable.value;
    else dequeueAndRefuse(context, pending, satisfiable.reason);
  }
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
    const { availability } = getJobClass(context, classes, pending);
    const reason = describeResources(toResourceRequest(constraints)) + availability;
    if (reason === pending.reason) continue;
    pending.reason = reason;
    effects.push({ type: 'reply', client, reply: { op: 'pending', id, job, reason } });
  }
}

function dequeueAndRefuse(context: Context, pending: PendingJob, reason: string): void {
  const { job, request } = pending;
  const { state, nowMs } = context;
  state.pendingJobs.delete(job);
  state.clients.get(request.client)?.jobs.delete(job);
  declineOffers(context, pending);
  registerFinish(state.registry, job, 'not started', nowMs);
  refuse(context, request, reason);
}
