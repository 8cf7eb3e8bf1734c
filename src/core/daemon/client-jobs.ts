/**
 * The lifecycle of the jobs that this daemon placed: handles the starts and exits that clients
 * report, and notifies each job's node.
 */
import type { Backoff, Client, Context, PlacedJob } from '../state/daemon-state.ts';
import { estimateRttMs } from '../state/round-trips.ts';
import { sendPacket } from '../gossip/send.ts';
import { TICK_MS } from '../state/report-table.ts';
import { markFinished, markStarted } from '../state/reservation-table.ts';
import { recordPlacement, refuse } from '../placement/responses.ts';
import { endTurn } from '../queue/announcements.ts';
import { withdrawJob } from '../queue/pending-jobs.ts';
import type { ControlRequest, JobLabel } from '../wire/control-request.ts';
import { defaultConstraints } from '../wire/constraints.ts';
import { registerFinish, registerJob, registerStart, restoreJobId } from '../jobs/job-registry.ts';
import { requestReservation } from '../placement/reservations.ts';
import { toAllocation } from '../wire/allocation.ts';

/** Registers a new connection to the control socket. */
export function openClient({ state }: Context, client: number): void {
  state.clients.set(client, { jobs: new Set(), retainedQueueTimes: [], unreachable: new Map() });
}

/**
 * Removes a client and finishes its remaining jobs, because jobs last only as long as their
 * client's connection.
 */
export function closeClient(context: Context, client: number): void {
  const jobs = context.state.clients.get(client)?.jobs ?? [];
  for (const job of jobs) finishJob(context, client, job);
  context.state.clients.delete(client);
  context.state.publishedJobs.clients.delete(client);
}

/**
 * The limit on running and pending jobs. The job list must fit in one response, and every tick
 * iterates over that list.
 */
const JOBS_MAX = 16_000;

/**
 * Returns an error message if the client may not submit another job, or undefined if it may. A
 * client may submit a job only while it has fewer jobs than there is room left under JOBS_MAX. One
 * client can therefore use only half of the limit, and cannot lock out the others.
 */
export function checkJobLimit({ state }: Context, client: number): string | undefined {
  const { jobs, pendingJobs, selections, clients } = state;
  const count = clients.get(client)?.jobs.size ?? 0;
  if (count < JOBS_MAX - jobs.size - pendingJobs.size - selections.size) return undefined;
  return `dshd's job limit is reached: you have ${count} jobs; wait for some to finish`;
}

/**
 * Marks a client's job as started, and notifies the job's node. That node is evidently reachable,
 * so the client stops avoiding it (see `Backoff`).
 */
export function markJobStarted(context: Context, client: number, job: number, pid?: number): void {
  const placed = ownedJob(context, client, job);
  if (!placed) return;
  const { state, nowMs } = context;
  state.clients.get(client)?.unreachable.delete(placed.node);
  registerStart(state.registry, job, pid, nowMs);
  if (placed.isStarted) return;
  placed.isStarted = true;
  if (placed.node === state.cluster.self.id) {
    markStarted(state.reservations, placed.node, job, nowMs);
  } else {
    sendPacket(context, placed.node, { type: 'started', job });
  }
}

/** Records that a client's job is disconnected or connected again. Its reservation is unaffected. */
export function markJobConnection(
  context: Context,
  client: number,
  { job, disconnectedMs }: Extract<ControlRequest, { op: 'connection' }>,
): void {
  const entry = context.state.registry.unfinished.get(job);
  if (!entry || !ownedJob(context, client, job)) return;
  entry.disconnectedMs = disconnectedMs === undefined ? undefined : context.nowMs - disconnectedMs;
}

/**
 * Finishes a client's job and releases its reservation. A job that is still pending is withdrawn
 * from the queue.
 */
export function finishJob(
  context: Context,
  client: number,
  job: number,
  {
    outcome,
    pid,
    keepsReservation,
    detached,
  }: Partial<Extract<ControlRequest, { op: 'finished' }>> = {},
): void {
  const placed = ownedJob(context, client, job);
  if (!placed) {
    withdrawJob(context, client, job);
    return;
  }
  if (detached !== undefined && detached !== placed.provisional?.label.detached) return;
  const { state, nowMs } = context;
  if (pid !== undefined) {
    state.clients.get(client)?.unreachable.delete(placed.node);
    registerStart(state.registry, job, pid, nowMs);
  }
  registerFinish(state.registry, job, outcome, nowMs);
  // Queued jobs would lose their turn if a resource lock were passed on.
  if (keepsReservation && placed.lockId === undefined) return;

  state.jobs.delete(job);
  if (outcome === 'not started') retainQueueTime(state.clients.get(client), placed);
  else endTurn(context, placed);
  state.clients.get(client)?.jobs.delete(job);
  releaseOnNode(context, job, placed);
}

function releaseOnNode(context: Context, job: number, placed: PlacedJob): void {
  const { state, nowMs } = context;
  if (placed.node === state.cluster.self.id) {
    markFinished(state.reservations, placed.node, job, nowMs);
    return;
  }
  sendPacket(context, placed.node, { type: 'release', job });
  // A script's next command would otherwise avoid the node. Negative keys are not nonces.
  const releasedMs = nowMs + estimateRttMs(state.roundTrips, placed.node, nowMs);
  state.virtualLoads.set(-job, { ...placed, releasedMs, untilMs: nowMs + 2 * TICK_MS });
}

/**
 * Lists the command that takes over a reservation. It gets a new ID, so that `dshctl kill` cannot
 * mistake it for its predecessor.
 */
export function reuseJob(context: Context, client: number, job: number, label?: JobLabel): void {
  const { state, nowMs: placedMs } = context;
  const last = state.registry.finished.findLast((each) => each.job === job);
  if (!last || !ownedJob(context, client, job)) return;
  state.lastJobId += 1;
  const id = `f${state.lastJobId}`;
  registerJob(state.registry, { job, id, node: last.node, cpus: last.cpus, placedMs }, label);
}

const RETAINED_QUEUE_TIMES_MAX = 64;

/**
 * Saves the time at which a job entered the queue, after the job failed to start. The client's
 * retry then keeps that position in the queue.
 */
function retainQueueTime(client: Client | undefined, { queuedMs }: PlacedJob): void {
  if (!client || queuedMs === undefined) return;
  if (client.retainedQueueTimes.length === RETAINED_QUEUE_TIMES_MAX) return;
  client.retainedQueueTimes.push(queuedMs);
}

/** Finishes a job whose node was unreachable, and makes the client avoid that node for a while. */
export function finishUnreachableJob(context: Context, client: number, job: number): void {
  const placed = ownedJob(context, client, job);
  if (!placed) return;
  const unreachable = context.state.clients.get(client)?.unreachable;
  unreachable?.set(placed.node, extendBackoff(unreachable.get(placed.node), context.nowMs));
  finishJob(context, client, job, { outcome: 'not started' });
}

const BACKOFF_MS_MIN = 1500;
const BACKOFF_MS_MAX = 60_000;

/** Doubles the backoff with each consecutive failure, from one tick up to a minute. */
function extendBackoff(previous: Backoff | undefined, nowMs: number): Backoff {
  const failures = (previous?.failures ?? 0) + 1;
  const backoffMs = Math.min(BACKOFF_MS_MAX, BACKOFF_MS_MIN * 2 ** (failures - 1));
  return { failures, untilMs: nowMs + backoffMs };
}

/** Returns the job only if it belongs to this client. */
function ownedJob({ state }: Context, client: number, job: number): PlacedJob | undefined {
  const placed = state.jobs.get(job);
  return placed?.client === client ? placed : undefined;
}

/**
 * Registers a job that outlived the daemon that placed it. The client reports the job to the
 * restarted daemon, so that the job's reservation is restored and `dshctl jobs` lists the job.
 */
export function resumeJob(
  context: Context,
  client: number,
  request: Extract<ControlRequest, { op: 'resume' }>,
): void {
  const { id, node: name, runMs, pid, label, firstJob } = request;
  const { state, nowMs, effects } = context;
  const nodeIndex = state.roster.indexByName.get(name);
  if (nodeIndex === undefined) {
    refuse(context, { client, id }, `${name} is no longer in the cluster file`);
    return;
  }

  state.lastJobId += 1;
  const job = state.lastJobId;
  requestReservation(context, state.roster.nodes[nodeIndex]!.id, job, request);
  const constraints = { ...defaultConstraints, ...toAllocation(request) };
  const placement = recordPlacement(
    context,
    { client, constraints, ...(label && { label }) },
    nodeIndex,
    job,
    undefined,
    request.gpus && { gpus: request.gpus },
  );
  if (firstJob !== undefined) restoreJobId(state.registry, job, firstJob);
  registerStart(state.registry, job, pid, nowMs - runMs);
  markJobStarted(context, client, job, pid);
  effects.push({ type: 'reply', client, reply: { op: 'placed', id, ...placement } });
}
