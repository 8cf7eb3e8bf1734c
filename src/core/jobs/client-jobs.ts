/** What clients of the local socket report about their jobs. */
import type { Backoff, Client, Context, PlacedJob } from '../daemon-state.ts';
import { sendPacket } from '../gossip/send.ts';
import { markEnded, markStarted, reserve, shareOf } from '../load/reservation-table.ts';
import { hashJob, noJobs, type Statement } from '../load/reconcile.ts';
import { placeJob } from '../placement/responses.ts';
import { withdraw } from '../queue/pending-jobs.ts';
import type { ControlRequest } from '../wire/control-request.ts';
import { noWishes } from '../wire/constraints.ts';
import { registerEnd, registerStart } from './job-registry.ts';

export function openClient({ state }: Context, client: number): void {
  state.clients.set(client, { jobs: new Set(), turns: [], unreachable: new Map() });
}

/** The connection is the lease of the client's jobs, so those that are left end with it. */
export function closeClient(context: Context, client: number): void {
  const { jobs } = context.state.clients.get(client) ?? { jobs: [] };
  for (const job of jobs) endJob(context, client, job);
  context.state.clients.delete(client);
}

/**
 * So many jobs run or wait at a time. The list of them must fit into one answer, and each tick goes
 * through all.
 */
const JOBS_MAX = 16_000;

/**
 * Why the client cannot have another job; undefined: it can. Each client may have as many as are still
 * free, so that none can keep the others out.
 */
export function findExcess({ state }: Context, client: number): string | undefined {
  const { jobs, requests, choices, clients } = state;
  const own = clients.get(client)?.jobs.size ?? 0;
  if (own < JOBS_MAX - jobs.size - requests.size - choices.size) return undefined;
  return `dshd keeps no more jobs at a time, and you have ${own}: wait until some have ended`;
}

export function startJob(context: Context, client: number, job: number, pid?: number): void {
  const placed = ownedJob(context, client, job);
  if (!placed) return;
  const { state, nowMs } = context;
  state.clients.get(client)?.unreachable.delete(placed.node);
  registerStart(state.register, job, pid, nowMs);
  if (placed.node === state.cluster.self.id) markStarted(state.ledger, placed.node, job, nowMs);
  else sendPacket(context, placed.node, { type: 'started', job });
}

/** @param pid of a command that ended before its start was reported. */
export function endJob(
  context: Context,
  client: number,
  job: number,
  outcome?: string,
  pid?: number,
): void {
  const placed = ownedJob(context, client, job);
  if (!placed) {
    withdraw(context, client, job);
    return;
  }
  const { state, nowMs } = context;
  if (pid !== undefined) {
    state.clients.get(client)?.unreachable.delete(placed.node);
    registerStart(state.register, job, pid, nowMs);
  }
  if (outcome === 'not started') keepTurn(state.clients.get(client), placed);
  state.jobs.delete(job);
  registerEnd(state.register, job, outcome, nowMs);
  state.clients.get(client)?.jobs.delete(job);
  if (placed.node === state.cluster.self.id) markEnded(state.ledger, placed.node, job, nowMs);
  else sendPacket(context, placed.node, { type: 'ended', job });
}

const TURNS_MAX = 64;

/** The client will ask again, and others must not come before it. */
function keepTurn(client: Client | undefined, { waitingSinceMs }: PlacedJob): void {
  if (!client || waitingSinceMs === undefined || client.turns.length === TURNS_MAX) return;
  client.turns.push(waitingSinceMs);
}

/** The node could not be reached: ends the job, and avoids the node for this client for a while. */
export function failJob(context: Context, client: number, job: number): void {
  const placed = ownedJob(context, client, job);
  if (!placed) return;
  const unreachable = context.state.clients.get(client)?.unreachable;
  unreachable?.set(placed.node, extendBackoff(unreachable.get(placed.node), context.nowMs));
  endJob(context, client, job, 'not started');
}

const FIRST_PAUSE_MS = 1500;
const PAUSE_MS_MAX = 60_000;

/** The pause doubles with each consecutive failure, from one tick to a minute. */
function extendBackoff(previous: Backoff | undefined, nowMs: number): Backoff {
  const failures = (previous?.failures ?? 0) + 1;
  const pauseMs = Math.min(PAUSE_MS_MAX, FIRST_PAUSE_MS * 2 ** (failures - 1));
  return { failures, untilMs: nowMs + pauseMs };
}

/** For each node with reservations of this daemon: what to state about them. */
export function listStatements(jobs: ReadonlyMap<number, PlacedJob>): Map<number, Statement> {
  const statements = new Map<number, Statement>();
  for (const [job, { node, memoryBytes }] of jobs) {
    const before = statements.get(node) ?? noJobs;
    statements.set(node, {
      liveJobs: before.liveJobs + 1,
      jobsHash: hashJob(before.jobsHash, job),
      memoryBytes: before.memoryBytes + memoryBytes,
    });
  }
  return statements;
}

/** A statement does not say which CPUs are held, and their node may have restarted. Call this in each tick. */
export function renewHolds(context: Context): void {
  const { jobs, cluster } = context.state;
  for (const [job, placed] of jobs) {
    if (!placed.isHeld || placed.node === cluster.self.id) continue;
    sendPacket(context, placed.node, { type: 'reserve', nonce: 0, job, ...shareOf(placed) });
  }
}

/** Returns the job only if it belongs to this client. */
function ownedJob({ state }: Context, client: number, job: number): PlacedJob | undefined {
  const placed = state.jobs.get(job);
  return placed?.client === client ? placed : undefined;
}

/**
 * A job outlives a restart of the daemon that placed it. Its client then tells the new daemon of it, so
 * that its place at the node stays taken and `dshctl jobs` shows it.
 */
export function resumeJob(
  context: Context,
  client: number,
  request: Extract<ControlRequest, { op: 'resume' }>,
): void {
  const { id, node: name, runMs, pid, label } = request;
  const { state, nowMs, effects } = context;
  const slot = state.roster.slotOfName.get(name);
  if (slot === undefined) {
    const reason = `${name} is not in the cluster file any more`;
    effects.push({ type: 'reply', client, reply: { op: 'refused', id, reason } });
    return;
  }
  state.lastJob += 1;
  const job = state.lastJob;
  const node = state.roster.nodes[slot]!.id;
  const reservation = { job, ...shareOf(request) };
  if (slot === state.selfSlot) reserve(state.ledger, { origin: node, ...reservation }, nowMs);
  else sendPacket(context, node, { type: 'reserve', nonce: 0, ...reservation });
  const wishes = { ...noWishes, ...shareOf(request) };
  const placement = placeJob(context, { client, wishes, ...(label && { label }) }, slot, job);
  registerStart(state.register, job, pid, nowMs - runMs);
  startJob(context, client, job, pid);
  effects.push({ type: 'reply', client, reply: { op: 'placed', id, ...placement } });
}
