/**
 * HELLO and WELCOME. A daemon that has just started asks two peers for their tables, page by page.
 * A daemon that cannot tell whether a packet is new asks the sender to echo a nonce.
 */
import type { Context, DaemonState } from '../daemon-state.ts';
import { ageOf, copyRecords, mergeRelayed, TICK_MS } from './table.ts';
import { drawPeers, memberMs } from './peers.ts';
import { sendPacket } from './send.ts';
import { type PacketBody, WELCOME_RECORDS } from '../wire/packet.ts';
import { AGE_MS_MAX, RECORD_BYTES } from '../wire/load-report.ts';

type Hello = Extract<PacketBody, { type: 'hello' }>;
type Welcome = Extract<PacketBody, { type: 'welcome' }>;

/** The page number of a HELLO that only wants its nonce echoed. */
const NO_PAGE = 0xffff;
const PEERS_ASKED = 2;
/** How often a new daemon asks for a table before it relies on the ticks alone. */
const ATTEMPTS_MAX = 3;

/** Asks for a table until one has come. Call this once a tick. */
export function seekTable(context: Context): void {
  const { state } = context;
  if (state.isWelcome || state.helloAttempts >= ATTEMPTS_MAX) return;
  state.helloAttempts += 1;
  for (const slot of drawPeers(state, PEERS_ASKED, context.random)) sayHello(context, slot, 0);
}

/** Asks a sender to prove that its epoch is current; at most once a tick. */
export function challenge(context: Context, slot: number): void {
  const pending = context.state.hellos.get(slot);
  if (pending && context.nowMs - pending.sentMs < TICK_MS) return;
  sayHello(context, slot, NO_PAGE);
}

/** Whether the packet echoes the nonce that its sender was asked for. */
export function proves({ hellos }: DaemonState, slot: number, body: PacketBody): boolean {
  return body.type === 'welcome' && hellos.get(slot)?.nonce === body.nonce;
}

/** With `isProven` false only the nonce goes back, so the answer is no larger than the request. */
export function answerHello(
  context: Context,
  slot: number,
  { nonce, page }: Hello,
  isProven: boolean,
): void {
  const { state, nowMs } = context;
  const shown = isProven && page !== NO_PAGE ? listRelayable(context) : [];
  const slots = shown.slice(page * WELCOME_RECORDS, (page + 1) * WELCOME_RECORDS);
  const records = new Uint8Array(slots.length * RECORD_BYTES);
  copyRecords(state.table, slots, records, nowMs);
  const pages = Math.ceil(shown.length / WELCOME_RECORDS);
  sendPacket(context, state.roster.nodes[slot]!.id, {
    type: 'welcome',
    nonce,
    page,
    pages,
    records,
  });
}

export function receiveWelcome(context: Context, slot: number, body: Welcome): void {
  const { state, nowMs } = context;
  if (!proves(state, slot, body)) return;
  state.hellos.delete(slot);
  mergeRelayed(state, body.records, 0, nowMs);
  if (body.page === NO_PAGE) return;
  state.isWelcome = true;
  if (body.page + 1 < body.pages) sayHello(context, slot, body.page + 1);
}

function sayHello(context: Context, slot: number, page: number): void {
  const { state, nowMs, random } = context;
  const nonce = Math.floor(random() * 2 ** 32);
  state.hellos.set(slot, { nonce, sentMs: nowMs });
  sendPacket(context, state.roster.nodes[slot]!.id, { type: 'hello', nonce, page });
}

function listRelayable({ state, nowMs }: Context): number[] {
  const limitMs = Math.min(memberMs(state), AGE_MS_MAX);
  const slots: number[] = [];
  for (let slot = 0; slot < state.table.known.length; slot += 1) {
    if (ageOf(state.table, slot, nowMs) <= limitMs) slots.push(slot);
  }
  return slots;
}
