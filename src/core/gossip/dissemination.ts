/**
 * How nodes learn about each other. Each tick, a daemon sends its own record to its peers. In large
 * clusters it adds the newest records of other nodes. It also sends its record at once when its
 * load has changed by a whole job. Nodes that stay silent are dropped; no message announces a dead
 * node.
 */
import { listStatements } from '../jobs/client-jobs.ts';
import { type Context, isInUse } from '../daemon-state.ts';
import { copyRecords, dropOld, mergeRecord, mergeRelayed, TICK_MS } from './table.ts';
import { seekTable } from './hello.ts';
import { endOrigin } from '../load/reservation-table.ts';
import { nextSequence, ownLoad, ownRecord } from '../load/local-load.ts';
import { noJobs, reconcile } from '../load/reconcile.ts';
import { drawPeers, fanOut, memberMs, noteLateness, pickRelays, relayCount } from './peers.ts';
import { sendPacket } from './send.ts';
import { ownGpus } from '../queue/free-resources.ts';
import { encodeGpus } from '../wire/gpu-list.ts';
import type { StateBody } from '../wire/packet.ts';
import { encodeRecord, RECORD_BYTES, recordId } from '../wire/load-report.ts';

/** Ticks vary by this share, so that the nodes do not all send at once. */
const JITTER = 0.1;
const PUSH_PAUSE_MS = 50;
/** A job that has ended often makes room for the next one, and a short one is soon over. Then nothing has changed. */
const PUSH_DELAY_MS = 20;
/** A push follows when this many CPUs were reserved or released. */
const PUSH_CPUS = 1;
/**
 * A push also follows when the measured load has moved by two, by a quarter of the CPUs, and by a
 * quarter of itself. It waits for at least a third of a tick, and is sent only while somebody asks
 * for nodes. The run queue of a busy machine varies by one all the time. Pushing that took four
 * times the packets of the ticks (33 daemons, 2 CPUs, 2026).
 */
const PUSH_LOAD = 2;
const PUSH_SHARE = 0.25;
const PUSH_LOAD_PAUSE_MS = TICK_MS / 3;

export function disseminate(context: Context): void {
  const { state, nowMs, random } = context;
  if (nowMs >= state.nextTickMs) {
    noteLateness(state, nowMs - state.nextTickMs);
    state.nextTickMs = nowMs + TICK_MS * (1 - JITTER + 2 * JITTER * random());
    sendStates(context, relayCount(state));
    seekTable(context);
    forget(context);
  } else if (state.nextPushMs !== undefined && nowMs >= state.nextPushMs) {
    // A push is urgent and short: relayed records can wait for the tick.
    sendStates(context, 0);
  }
}

/** Plans a push if this node's load has changed, or gives it up. Call this at the end of each step. */
export function watchLoad({ state, nowMs }: Context): void {
  if (Math.abs(state.ledger.liveCpus - state.lastSentCpus) >= PUSH_CPUS) {
    state.nextPushMs ??= Math.max(nowMs + PUSH_DELAY_MS, state.lastSentMs + PUSH_PAUSE_MS);
    return;
  }
  state.nextPushMs = undefined;
  if (nowMs - state.lastSentMs >= PUSH_LOAD_PAUSE_MS && isInUse(state, nowMs)) {
    const load = ownLoad(state);
    const share = PUSH_SHARE * Math.max(state.measurement.cpus, load);
    if (Math.abs(load - state.lastSentLoad) >= Math.max(PUSH_LOAD, share)) state.nextPushMs = nowMs;
  }
}

/**
 * Takes a STATE packet: the sender's record, the number of its jobs here, and records of other
 * nodes.
 */
export function receiveState(context: Context, slot: number, body: StateBody): void {
  const { state, nowMs } = context;
  const { id } = state.roster.nodes[slot]!;
  const { records, liveJobs, version } = body;
  if (recordId(records, 0) !== id) return;
  mergeRecord(state.table, slot, records, 0, nowMs, true);
  // The node itself sent this, so it answers again.
  state.unanswered.delete(slot);
  state.table.versions[slot] = version;
  if (liveJobs === 0) state.statedMs.delete(id);
  else state.statedMs.set(id, nowMs);
  reconcile(state.ledger, id, body, nowMs, TICK_MS);
  mergeRelayed(state, records, RECORD_BYTES, nowMs);
}

/** Tells one node at once what the next tick would. */
export function greetNode(context: Context, id: number): void {
  const { state, nowMs } = context;
  nextSequence(context);
  const records = encodeRecord(ownRecord(state, nowMs));
  const statement = listStatements(state.jobs).get(id) ?? noJobs;
  sendPacket(context, id, { type: 'state', ...statement, version: state.version, records });
  tellGpus(context, [state.roster.slotOfId.get(id)!]);
}

function sendStates(context: Context, relayed: number): void {
  const { state, nowMs } = context;
  state.nextPushMs = undefined;
  state.lastSentMs = nowMs;
  state.lastSentLoad = ownLoad(state);
  state.lastSentCpus = state.ledger.liveCpus;
  nextSequence(context);
  const own = encodeRecord(ownRecord(state, nowMs));
  const records = addRelays(context, own, relayed);
  const { version } = state;
  const statements = listStatements(state.jobs);
  const told = new Set(drawPeers(state, fanOut(state), context.random));
  for (const slot of told) {
    const { id } = state.roster.nodes[slot]!;
    const statement = statements.get(id) ?? noJobs;
    sendPacket(context, id, { type: 'state', ...statement, version, records });
  }
  if (ownGpus(state).length > 0) tellGpus(context, told);
  // Nodes with jobs of this daemon hear of them each tick; otherwise they would end the
  // reservations.
  for (const [id, statement] of statements) {
    const slot = state.roster.slotOfId.get(id);
    if (slot === undefined || slot === state.selfSlot || told.has(slot)) continue;
    sendPacket(context, id, { type: 'state', ...statement, version, records: own });
  }
}

/**
 * Nodes with GPUs are few, so their list is not relayed: in a large cluster it spreads slowly. So a
 * daemon that asks for a GPU gets the list at once, even if it is empty: the node may have lost them.
 */
export function tellGpus(context: Context, slots: Iterable<number>): void {
  const { state } = context;
  const list = encodeGpus(ownGpus(state));
  for (const slot of slots)
    sendPacket(context, state.roster.nodes[slot]!.id, { type: 'gpus', list });
}

function addRelays({ state, nowMs }: Context, own: Uint8Array, count: number): Uint8Array {
  const relays = pickRelays(state, count, nowMs);
  if (relays.length === 0) return own;
  const records = new Uint8Array((1 + relays.length) * RECORD_BYTES);
  records.set(own);
  copyRecords(state.table, relays, records.subarray(RECORD_BYTES), nowMs);
  return records;
}

function forget({ state, nowMs }: Context): void {
  state.freshness.packets.fill(0);
  const ageMs = memberMs(state);
  for (const slot of dropOld(state.table, nowMs, ageMs)) {
    endOrigin(state.ledger, state.roster.nodes[slot]!.id, nowMs);
  }
  // Dispatchers state their jobs each tick, however large the cluster is.
  const jobsMs = state.maxLoops * TICK_MS * (1 + state.health);
  for (const [id, statedMs] of state.statedMs) {
    if (nowMs - statedMs <= jobsMs) continue;
    state.statedMs.delete(id);
    endOrigin(state.ledger, id, nowMs);
  }
  for (const [nonce, { untilMs }] of state.promises) {
    if (untilMs <= nowMs) state.promises.delete(nonce);
  }
}
