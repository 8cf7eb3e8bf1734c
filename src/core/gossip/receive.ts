/**
 * Checks packets from the network before they are read. A packet counts if it comes from the
 * address of its sender, is authenticated with the cluster's key, and is new. Other packets are
 * counted by reason. Only a node that may have restarted gets an answer: the question for a proof.
 */
import { type Context, type DaemonState, wallClockMs } from '../daemon-state.ts';
import { receiveAnswer } from '../placement/choose-node.ts';
import { receiveState, tellGpus } from './dissemination.ts';
import {
  adoptEpoch,
  judgeEpoch,
  noteRequestCounter,
  noteStateCounter,
} from './replay-protection.ts';
import { answerHello, challenge, proves, receiveWelcome } from './hello.ts';
import {
  cancelReservation,
  endOrigin,
  markEnded,
  markStarted,
  reserve,
  shareOf,
} from '../load/reservation-table.ts';
import { nextSequence, ownRecord } from '../load/local-load.ts';
import { sendPacket } from './send.ts';
import { forgetRecord, mergeRecord } from './table.ts';
import type { Packet, RefusalKind, ReserveBody } from '../wire/packet.ts';
import { decodePacket, findFault } from '../wire/packet-codec.ts';
import { closeOffer, forgetOrigin, receiveTickets } from '../queue/node-queue.ts';
import { receiveOffer } from '../queue/pending-jobs.ts';
import { decodeGpus } from '../wire/gpu-list.ts';
import { encodeRecord } from '../wire/load-report.ts';
import { decodeGrant, decodeTickets } from '../wire/queue-packets.ts';

/**
 * Packets that one node may send in a tick: 20,000 a second, more than a daemon can send. This
 * limits the cost of checking forged packets. In return, a forger can crowd out the node whose
 * address he uses.
 */
const PACKETS_PER_TICK_MAX = 30_000;

export function receive(context: Context, from: number | undefined, bytes: Uint8Array): void {
  const { counters, roster } = context.state;
  counters.packetsReceived += 1;
  counters.bytesReceived += bytes.byteLength;
  const slot = from === undefined ? undefined : roster.slotOfId.get(from);
  const packet = readPacket(context.state, slot, bytes);
  const refusal = typeof packet === 'string' ? packet : receiveIfNew(context, slot!, packet);
  if (refusal === undefined) return;
  counters.packetsRefused += 1;
  counters.refused[refusal] += 1;
}

/** `slot` belongs to the node that owns the sender's address. */
function readPacket(
  state: DaemonState,
  slot: number | undefined,
  bytes: Uint8Array,
): Packet | RefusalKind {
  const { roster, freshness, authenticator, selfSlot } = state;
  const fault = findFault(bytes);
  if (fault) return fault;
  if (slot === undefined || slot === selfSlot) return 'wrong-source';
  if (freshness.packets[slot]! >= PACKETS_PER_TICK_MAX) return 'rate-limited';
  freshness.packets[slot]! += 1;
  const refusal = authenticator.open(bytes, roster.nodes[selfSlot]!.id);
  if (refusal) return refusal;
  const packet = decodePacket(bytes);
  if (!packet) return 'malformed';
  return packet.sender === roster.nodes[slot]!.id ? packet : 'wrong-source';
}

function receiveIfNew(context: Context, slot: number, packet: Packet): RefusalKind | undefined {
  const { state } = context;
  const { body, counter } = packet;
  const verdict = judgeEpoch(state.freshness, slot, packet, wallClockMs(context));
  if (verdict === 'new' || (verdict !== 'current' && proves(state, slot, body))) {
    beginEpoch(context, slot, packet.epoch);
  } else if (verdict !== 'current') {
    // Answer even an unproven sender, or two daemons that do not know each other would wait
    // forever.
    if (body.type === 'hello') answerHello(context, slot, body, false);
    challenge(context, slot);
    return verdict;
  }
  const seen =
    body.type === 'state'
      ? noteStateCounter(state.freshness, slot, counter)
      : noteRequestCounter(state.freshness, slot, counter);
  if (seen) return seen;
  handlePacket(context, slot, packet);
  return undefined;
}

/** The sender has restarted: its jobs have ended, it has forgotten its requests, and its old record is void. */
function beginEpoch({ state, nowMs }: Context, slot: number, epoch: number): void {
  const isRestart = state.freshness.epochs[slot]! > 0;
  adoptEpoch(state.freshness, slot, epoch);
  if (!isRestart) return;
  const { id } = state.roster.nodes[slot]!;
  endOrigin(state.ledger, id, nowMs);
  forgetOrigin(state.queue, id);
  state.statedMs.delete(id);
  forgetRecord(state.table, slot);
}

function handlePacket(context: Context, slot: number, { sender, body }: Packet): void {
  const { state, nowMs } = context;
  switch (body.type) {
    case 'state':
      receiveState(context, slot, body);
      return;
    case 'probe':
      answerWithRecord(context, sender, body.nonce);
      return;
    case 'reserve':
      receiveReserve(context, sender, body);
      return;
    case 'reply':
      if (body.record.id !== sender) return;
      mergeRecord(state.table, slot, encodeRecord(body.record), 0, nowMs);
      state.unanswered.delete(slot);
      if (body.nonce === 0) return;
      receiveAnswer(context, slot, body.nonce);
      return;
    case 'started':
      markStarted(state.ledger, sender, body.job, nowMs);
      return;
    case 'ended':
      if (closeOffer(state.queue, sender, body.job)) {
        cancelReservation(state.ledger, sender, body.job, nowMs);
      } else markEnded(state.ledger, sender, body.job, nowMs);
      return;
    case 'hello':
      answerHello(context, slot, body, true);
      return;
    case 'welcome':
      receiveWelcome(context, slot, body);
      return;
    case 'gpus': {
      const gpus = decodeGpus(body.list);
      if (gpus) state.gpus.set(sender, gpus);
      return;
    }
    case 'want': {
      const tickets = decodeTickets(body.list);
      if (!tickets) return;
      receiveTickets(context, sender, tickets);
      if (tickets.some(({ need }) => need.gpus > 0)) tellGpus(context, [slot]);
      return;
    }
    case 'offer': {
      const grant = decodeGrant(body.list);
      if (grant?.epoch === state.epoch) receiveOffer(context, slot, grant.job, grant.gpus);
      return;
    }
  }
}

function receiveReserve(context: Context, origin: number, body: ReserveBody): void {
  const { state, nowMs } = context;
  const { nonce, job } = body;
  reserve(state.ledger, { origin, job, ...shareOf(body) }, nowMs);
  // No STARTED follows a hold that is renewed.
  if (body.isHeld) markStarted(state.ledger, origin, job, nowMs);
  state.statedMs.set(origin, nowMs);
  closeOffer(state.queue, origin, job);
  state.lastAskedMs = nowMs;
  // Who accepts an offer does not compare nodes any more.
  if (nonce !== 0) answerWithRecord(context, origin, nonce);
}

function answerWithRecord(context: Context, to: number, nonce: number): void {
  context.state.lastAskedMs = context.nowMs;
  nextSequence(context);
  const record = ownRecord(context.state, context.nowMs);
  sendPacket(context, to, { type: 'reply', nonce, record });
}
