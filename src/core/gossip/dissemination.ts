/**
 * The gossip protocol, which spreads load reports between daemons.
 *
 * On every tick, a daemon sends its own load report to its peers. In large clusters it also relays
 * the newest reports of other nodes. If its load changes by a whole job between ticks, it sends an
 * extra report, called a push. Failures are detected by timeout alone: no message announces that a
 * node is down.
 */
import { type Context, type DaemonState, isInUse } from '../state/daemon-state.ts';
import {
  packReports,
  dropExpired,
  mergeReport,
  mergeRelayed,
  TICK_MS,
} from '../state/report-table.ts';
import { requestPeerTable } from './hello.ts';
import { listForeignJobs } from '../load/foreign-jobs.ts';
import { countReservedCpus, releaseDispatcherReservations } from '../state/reservation-table.ts';
import { advanceSequence, localLoad, localReport } from '../load/local-load.ts';
import { emptyDigest, reconcile, buildDigests } from '../load/reconcile.ts';
import {
  drawPeers,
  fanOut,
  listTunnelPeers,
  dropTimeoutMs,
  updateLateness,
  pickReportsToRelay,
  relayCount,
} from './peers.ts';
import { expireRoundTrips } from '../state/round-trips.ts';
import { sendPacket } from './send.ts';
import { hasGpus, localGpus } from '../load/free-resources.ts';
import { encodeForeignJobs } from '../wire/foreign-job-list.ts';
import { encodeGpus } from '../wire/gpu-list.ts';
import type { StateBody } from '../wire/packet.ts';
import { encodeLoadReport, LOAD_REPORT_BYTES, readNodeId } from '../wire/load-report.ts';

/** The fraction by which the tick interval varies, so that nodes do not all send at once. */
const JITTER = 0.1;
/** The minimum time between the previous report and a push. */
const PUSH_INTERVAL_MS = 50;
/**
 * The delay that debounces pushes. A finished job is often replaced at once, and a short job
 * finishes quickly; in both cases there is no change to report.
 */
const PUSH_DELAY_MS = 20;
/** How many CPUs must be reserved or released to trigger a push. */
const PUSH_CPUS = 1;
/**
 * The thresholds that a change in measured load must all reach to trigger a push: two runnable
 * processes, a quarter of the CPU count, and a quarter of the load itself. Such a push follows the
 * last report by at least a third of a tick, and is sent only if the daemon has jobs or recent
 * placement requests (`isInUse`).
 *
 * The thresholds exist because the run queue of a busy node constantly varies by one. Without them,
 * pushes took four times as many packets as the regular reports (measured in 2026 with 33 daemons
 * on 2 CPUs).
 */
const PUSH_LOAD = 2;
const PUSH_FRACTION = 0.25;
const PUSH_LOAD_INTERVAL_MS = TICK_MS / 3;

/** Does the work of a tick if one is due. Otherwise, sends the scheduled push if that is due. */
export function disseminate(context: Context): void {
  const { state, nowMs, random } = context;
  if (nowMs >= state.nextTickMs) {
    updateLateness(state, nowMs - state.nextTickMs);
    state.nextTickMs = nowMs + TICK_MS * (1 - JITTER + 2 * JITTER * random());
    sendStatePackets(context, relayCount(state));
    requestPeerTable(context);
    expireStale(context);
    expireRoundTrips(state.roundTrips, nowMs);
  } else if (state.nextPushMs !== undefined && nowMs >= state.nextPushMs) {
    // A push is urgent and should be small, so relayed reports wait for the next tick.
    sendStatePackets(context, 0);
  }
}

/**
 * Schedules a push if the local load has changed enough since the last report. If it has not,
 * cancels any scheduled push. Call this at the end of every step of the daemon (`../daemon/daemon.ts`).
 */
export function schedulePush({ state, nowMs }: Context): void {
  if (Math.abs(countReservedCpus(state.reservations) - state.lastSentReservedCpus) >= PUSH_CPUS) {
    state.nextPushMs ??= Math.max(nowMs + PUSH_DELAY_MS, state.lastSentMs + PUSH_INTERVAL_MS);
    return;
  }
  state.nextPushMs = undefined;
  if (nowMs - state.lastSentMs >= PUSH_LOAD_INTERVAL_MS && isInUse(state, nowMs)) {
    const load = localLoad(state);
    const threshold = PUSH_FRACTION * Math.max(state.measurement.cpus, load);
    if (Math.abs(load - state.lastSentLoad) >= Math.max(PUSH_LOAD, threshold)) {
      state.nextPushMs = nowMs;
    }
  }
}

/**
 * Handles a STATE packet, which carries the sender's load report, relayed reports, and a digest
 * (summary) of the jobs that the sender placed on the local node.
 */
export function receiveState(context: Context, nodeIndex: number, body: StateBody): void {
  const { state, nowMs } = context;
  const { id } = state.roster.nodes[nodeIndex]!;
  const { reports, liveJobs, version } = body;
  if (readNodeId(reports, 0) !== id) return;
  mergeReport(state.table, nodeIndex, reports, 0, nowMs, true);
  // The packet came directly from the node, so the node is responsive again.
  state.unresponsive.delete(nodeIndex);
  state.table.versions[nodeIndex] = version;
  state.table.reservedCpus[nodeIndex] = body.reservedCpus;
  if (liveJobs === 0) state.jobsConfirmedMs.delete(id);
  else state.jobsConfirmedMs.set(id, nowMs);
  reconcile(state.reservations, id, body, nowMs, TICK_MS);
  mergeRelayed(state, reports, LOAD_REPORT_BYTES, nowMs);
}

/**
 * Sends the local report and GPU list to one node immediately, without waiting for the next tick.
 */
export function sendStateTo(context: Context, id: number): void {
  const { state, nowMs } = context;
  advanceSequence(context);
  const reports = encodeLoadReport(localReport(state, nowMs));
  sendState(context, id, reports, buildDigests(state.jobs).get(id));
  sendGpus(context, [state.roster.indexById.get(id)!]);
}

/**
 * Sends STATE packets to the peers whose turn it is (see `PeerRotation`), and to every node that
 * runs jobs placed by this daemon.
 *
 * @param relayedReportCount How many reports of other nodes to relay to the peers whose turn it is.
 */
function sendStatePackets(context: Context, relayedReportCount: number): void {
  const { state, nowMs } = context;
  state.nextPushMs = undefined;
  state.lastSentMs = nowMs;
  state.lastSentLoad = localLoad(state);
  state.lastSentReservedCpus = countReservedCpus(state.reservations);

  advanceSequence(context);
  const ownReport = encodeLoadReport(localReport(state, nowMs));
  const relayedNodes = pickReportsToRelay(state, relayedReportCount, nowMs);
  const reports = packReports(state.table, relayedNodes, nowMs, ownReport);
  const digests = buildDigests(state.jobs);

  const recipients = new Set([
    ...drawPeers(state, fanOut(state), context.random),
    ...listTunnelPeers(state),
  ]);
  for (const nodeIndex of recipients) {
    const { id } = state.roster.nodes[nodeIndex]!;
    sendState(context, id, reports, digests.get(id));
  }
  if (hasGpus(state, state.selfIndex)) {
    sendGpus(context, new Set([...recipients, ...listRemoteDispatchers(state)]));
  }
  sendForeignJobs(context, recipients);

  // On each tick, every node that runs jobs placed by this daemon needs a digest (summary) of those
  // jobs. A node that stops receiving digests releases the jobs' reservations.
  for (const [id, digest] of digests) {
    const nodeIndex = state.roster.indexById.get(id);
    if (nodeIndex === undefined || nodeIndex === state.selfIndex || recipients.has(nodeIndex)) {
      continue;
    }
    sendState(context, id, ownReport, digest);
  }
}

/** Returns the indexes of the other nodes that have placed jobs on the local one. */
function listRemoteDispatchers({ reservations, roster, selfIndex }: DaemonState): number[] {
  const nodeIndexes = [...reservations.jobs.keys()].flatMap((id) => roster.indexById.get(id) ?? []);
  return nodeIndexes.filter((nodeIndex) => nodeIndex !== selfIndex);
}

function sendState(context: Context, id: number, reports: Uint8Array, digest = emptyDigest): void {
  const { reservations, version } = context.state;
  const reservedCpus = countReservedCpus(reservations);
  sendPacket(context, id, { type: 'state', reservedCpus, ...digest, version, reports });
}

/**
 * Sends the local GPU list to the given nodes. The list may be empty, because the local node may
 * have lost its GPUs.
 *
 * Few nodes have GPUs, so GPU lists are not relayed, and they spread slowly in a large cluster. To
 * make up for that, a node sends its list immediately to any dispatcher that requests a GPU or is
 * about to start a job on it, and then on every tick until that job has finished.
 */
export function sendGpus(context: Context, nodeIndexes: Iterable<number>): void {
  const { state } = context;
  const list = encodeGpus(localGpus(state));
  for (const nodeIndex of nodeIndexes) {
    sendPacket(context, state.roster.nodes[nodeIndex]!.id, { type: 'gpus', encoded: list });
  }
}

/** Sends the list of the local foreign jobs, if there are any. Like GPU lists, it is not relayed. */
export function sendForeignJobs(context: Context, nodeIndexes: Iterable<number>): void {
  const { state } = context;
  if (state.reservations.foreignLocks.length === 0) return;
  const encoded = encodeForeignJobs(listForeignJobs(state, state.selfIndex));
  for (const nodeIndex of nodeIndexes) {
    sendPacket(context, state.roster.nodes[nodeIndex]!.id, { type: 'foreign', encoded });
  }
}

/**
 * Resets the per-sender packet rate limits, drops nodes that are down, and releases the
 * reservations of dispatchers that stopped sending job digests. Also removes expired virtual loads,
 * the load that this daemon temporarily adds to a node that it has chosen.
 */
function expireStale({ state, nowMs }: Context): void {
  state.replayState.packetsThisTick.fill(0);
  const timeoutMs = dropTimeoutMs(state);
  for (const nodeIndex of dropExpired(state.table, nowMs, timeoutMs)) {
    releaseDispatcherReservations(state.reservations, state.roster.nodes[nodeIndex]!.id, nowMs);
  }

  // Dispatchers send digests on every tick, so this timeout does not depend on the cluster size.
  const digestTimeoutMs = state.dropAfterTicks * TICK_MS * (1 + state.lateness);
  for (const [id, receivedMs] of state.jobsConfirmedMs) {
    if (nowMs - receivedMs <= digestTimeoutMs) continue;
    state.jobsConfirmedMs.delete(id);
    releaseDispatcherReservations(state.reservations, id, nowMs);
  }

  for (const [nonce, { untilMs }] of state.virtualLoads) {
    if (untilMs <= nowMs) state.virtualLoads.delete(nonce);
  }
}
