/**
 * Validates incoming packets and handles each according to its type.
 *
 * A packet is accepted if it comes from an address of the sender named in its header, is
 * authenticated with the cluster key, and is not a replay. Refused packets are counted by reason
 * and get no response, with one exception: if the sender may have restarted, it is challenged to
 * prove that its packet is new (`../gossip/hello.ts`).
 */
import { type Context, type DaemonState, wallClockMs } from '../state/daemon-state.ts';
import { receiveReply } from '../placement/choose-node.ts';
import { receiveState, sendForeignJobs, sendGpus } from '../gossip/dissemination.ts';
import {
  adoptEpoch,
  checkEpoch,
  acceptNonStateCounter,
  acceptStateCounter,
} from '../state/replay-protection.ts';
import {
  handleHello,
  sendChallenge,
  isChallengeResponse,
  receiveWelcome,
} from '../gossip/hello.ts';
import {
  releaseDispatcherReservations,
  markFinished,
  markStarted,
} from '../state/reservation-table.ts';
import { hasGpus } from '../load/free-resources.ts';
import { advanceSequence, localReport } from '../load/local-load.ts';
import { recordTimestamps, takeVerificationProbe } from '../state/round-trips.ts';
import { sendPacket } from '../gossip/send.ts';
import { dropNode, mergeReport } from '../state/report-table.ts';
import type { Packet, PacketBody, RefusalKind, ReserveBody } from '../wire/packet.ts';
import { decodePacket, checkPacketHeader } from '../wire/packet-codec.ts';
import {
  admitJob,
  removeOffer,
  removeDispatcherFromQueue,
  receivePendingRequests,
} from '../admission/node-queue.ts';
import { receiveOffer, receiveProbeReply } from '../queue/offers.ts';
import { decodeForeignJobs } from '../wire/foreign-job-list.ts';
import { decodeGpus } from '../wire/gpu-list.ts';
import { encodeLoadReport, readNodeId } from '../wire/load-report.ts';
import { decodeOffer, decodePendingRequests } from '../wire/queue-packets.ts';
import { toAllocation } from '../wire/allocation.ts';

/**
 * The rate limit per sender: 20,000 packets per second, more than a daemon can send. It bounds the
 * cost of verifying forged packets. The tradeoff is that an attacker who spoofs a node's address
 * can use up that node's limit.
 */
const PACKETS_PER_TICK_MAX = 30_000;

/**
 * Processes one datagram and updates the packet counters.
 *
 * @param from The ID of the claimed sender, or undefined if the source address is not that node's.
 */
export function receive(context: Context, from: number | undefined, bytes: Uint8Array): void {
  const { counters, roster } = context.state;
  counters.packetsReceived += 1;
  counters.bytesReceived += bytes.byteLength;
  const nodeIndex = from === undefined ? undefined : roster.indexById.get(from);
  const packet = readPacket(context.state, nodeIndex, bytes);
  if (typeof packet === 'string') {
    countRefusal(context.state, packet);
    return;
  }
  const refusal = receiveIfNew(context, nodeIndex!, packet);
  if (refusal !== undefined) countRefusal(context.state, refusal);
}

function countRefusal({ counters }: DaemonState, refusal: RefusalKind): void {
  counters.packetsRefused += 1;
  counters.refused[refusal] += 1;
}

/**
 * Authenticates and decodes a datagram whose source address belongs to the node at `nodeIndex`.
 * Returns the packet, or the reason for refusing it.
 */
function readPacket(
  state: DaemonState,
  nodeIndex: number | undefined,
  bytes: Uint8Array,
): Packet | RefusalKind {
  const { roster, replayState, authenticator, selfIndex } = state;
  const headerError = checkPacketHeader(bytes);
  if (headerError) return headerError;
  if (nodeIndex === undefined || nodeIndex === selfIndex) return 'wrong-source';
  if (replayState.packetsThisTick[nodeIndex]! >= PACKETS_PER_TICK_MAX) return 'rate-limited';
  replayState.packetsThisTick[nodeIndex]! += 1;
  const refusal = authenticator.open(bytes, roster.nodes[selfIndex]!.id);
  if (refusal) return refusal;
  const packet = decodePacket(bytes);
  if (!packet) return 'malformed';
  return packet.sender === roster.nodes[nodeIndex]!.id ? packet : 'wrong-source';
}

/**
 * Handles a packet unless it may be a replay. Returns the reason for refusing the packet, or
 * undefined if it was handled. `../state/replay-protection.ts` explains the packet's epoch (the sending
 * daemon's start time) and counter.
 */
function receiveIfNew(
  context: Context,
  nodeIndex: number,
  packet: Packet,
): RefusalKind | undefined {
  const { state } = context;
  const { body, counter } = packet;
  const verdict = checkEpoch(state.replayState, nodeIndex, packet, wallClockMs(context));
  if (verdict === 'new' || (verdict !== 'current' && isChallengeResponse(state, nodeIndex, body))) {
    beginEpoch(context, nodeIndex, packet.epoch);
  } else if (verdict !== 'current') {
    // Reply to a HELLO even if the sender's epoch is unproven. Otherwise, two daemons that challenge
    // each other would both wait forever.
    if (body.type === 'hello') handleHello(context, nodeIndex, body, false);
    sendChallenge(context, nodeIndex);
    return verdict;
  }

  const acceptCounter = body.type === 'state' ? acceptStateCounter : acceptNonStateCounter;
  const replayRefusal = acceptCounter(state.replayState, nodeIndex, counter);
  if (replayRefusal) return replayRefusal;

  const { sender } = packet;
  recordTimestamps(state.roundTrips, sender, packet, context.nowMs);
  const shouldProbe = takeVerificationProbe(state.roundTrips, packet, context.nowMs);
  if (shouldProbe) sendPacket(context, sender, { type: 'probe', nonce: 0 });
  handlePacket(context, nodeIndex, packet);
  return undefined;
}

/**
 * Adopts a sender's new epoch. If the sender has restarted, its reservations, pending requests and
 * old load report are discarded.
 */
function beginEpoch({ state, nowMs }: Context, nodeIndex: number, epoch: number): void {
  const isRestart = state.replayState.epochs[nodeIndex]! > 0;
  adoptEpoch(state.replayState, nodeIndex, epoch);
  if (!isRestart) return;
  const { id } = state.roster.nodes[nodeIndex]!;
  releaseDispatcherReservations(state.reservations, id, nowMs);
  removeDispatcherFromQueue(state.queue, id);
  state.jobsConfirmedMs.delete(id);
  dropNode(state.table, nodeIndex);
}

function handlePacket(context: Context, nodeIndex: number, { sender, body }: Packet): void {
  const { state, nowMs } = context;
  switch (body.type) {
    case 'state':
      receiveState(context, nodeIndex, body);
      return;
    case 'probe':
      sendReply(context, sender, body.nonce);
      return;
    case 'reserve':
      receiveReserve(context, nodeIndex, body);
      return;
    case 'reply':
      receiveReplyPacket(context, nodeIndex, body);
      return;
    case 'started':
      markStarted(state.reservations, sender, body.job, nowMs);
      return;
    case 'release':
      removeOffer(state.queue, sender, body.job);
      markFinished(state.reservations, sender, body.job, nowMs);
      return;
    case 'hello':
      handleHello(context, nodeIndex, body, true);
      return;
    case 'welcome':
      receiveWelcome(context, nodeIndex, body);
      return;
    case 'gpus': {
      const gpus = decodeGpus(body.encoded);
      if (gpus) state.gpus.set(sender, gpus);
      return;
    }
    case 'foreign': {
      const owners = decodeForeignJobs(body.encoded);
      if (owners) state.foreignJobs.set(sender, owners);
      return;
    }
    case 'pending':
      receivePending(context, nodeIndex, body.encoded);
      return;
    case 'offer':
      receiveOfferPacket(context, nodeIndex, body.encoded);
      return;
  }
}

function receiveReplyPacket(
  context: Context,
  nodeIndex: number,
  body: Extract<PacketBody, { type: 'reply' }>,
): void {
  const { state, nowMs } = context;
  const sender = state.roster.nodes[nodeIndex]!.id;
  if (body.report.id !== sender) return;
  mergeReport(state.table, nodeIndex, encodeLoadReport(body.report), 0, nowMs);
  state.unresponsive.delete(nodeIndex);
  if (body.nonce === 0) return;
  state.roundTrips.peers.get(sender)!.repliedMs = nowMs;
  receiveProbeReply(state, sender, body.nonce);
  receiveReply(context, nodeIndex, body.nonce);
}

function receiveOfferPacket(context: Context, nodeIndex: number, encoded: Uint8Array): void {
  const { state, nowMs } = context;
  const sender = state.roster.nodes[nodeIndex]!.id;
  const offer = decodeOffer(encoded);
  if (offer?.epoch !== state.epoch || readNodeId(offer.report, 0) !== sender) return;
  mergeReport(state.table, nodeIndex, offer.report, 0, nowMs);
  state.unresponsive.delete(nodeIndex);
  receiveOffer(context, nodeIndex, offer.job, offer.gpus);
}

function receivePending(context: Context, nodeIndex: number, encoded: Uint8Array): void {
  const pendingRequests = decodePendingRequests(encoded);
  if (!pendingRequests) return;
  receivePendingRequests(context, context.state.roster.nodes[nodeIndex]!.id, pendingRequests);
  if (pendingRequests.some(({ resources }) => resources.gpus > 0)) sendGpus(context, [nodeIndex]);
  sendForeignJobs(context, [nodeIndex]);
}

function receiveReserve(context: Context, nodeIndex: number, body: ReserveBody): void {
  const { state, nowMs } = context;
  const dispatcher = state.roster.nodes[nodeIndex]!.id;
  const { nonce, job } = body;
  admitJob(context, { dispatcher, job, ...toAllocation(body) });
  // No STARTED packet follows the renewal of a running job's reservation.
  if (body.isStarted) markStarted(state.reservations, dispatcher, job, nowMs);
  state.jobsConfirmedMs.set(dispatcher, nowMs);
  state.lastRequestMs = nowMs;
  // Nonce 0 means that no reply is expected, as when the dispatcher renews a reservation.
  if (nonce === 0) return;
  // The list goes first, because the reply completes the placement.
  if (hasGpus(state, state.selfIndex)) sendGpus(context, [nodeIndex]);
  sendReply(context, dispatcher, nonce);
}

/** Replies to a PROBE or a RESERVE with a fresh load report. */
function sendReply(context: Context, to: number, nonce: number): void {
  if (nonce !== 0) context.state.lastRequestMs = context.nowMs;
  advanceSequence(context);
  const report = localReport(context.state, context.nowMs);
  sendPacket(context, to, { type: 'reply', nonce, report });
}
