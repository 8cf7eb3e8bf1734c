/**
 * The HELLO and WELCOME exchange, which has two uses. A daemon that has just started asks two peers
 * for their report tables (the load reports that they hold), page by page. A daemon that cannot
 * tell whether a packet is new or replayed challenges the sender to echo a nonce.
 */
import type { Context, DaemonState } from '../state/daemon-state.ts';
import { ageOf, packReports, mergeRelayed, TICK_MS } from '../state/report-table.ts';
import { drawPeers, dropTimeoutMs } from './peers.ts';
import { createNonce, sendPacket } from './send.ts';
import { type PacketBody, WELCOME_REPORTS_MAX } from '../wire/packet.ts';
import { AGE_MS_MAX } from '../wire/load-report.ts';

type Hello = Extract<PacketBody, { type: 'hello' }>;
type Welcome = Extract<PacketBody, { type: 'welcome' }>;

/** The page number of a HELLO that is only a challenge. */
const NO_PAGE = 0xffff;
/** How many peers a new daemon asks for their report tables in each attempt. */
const BOOTSTRAP_PEERS = 2;
/** How many times a new daemon requests a table before it relies on gossip alone. */
const TABLE_REQUEST_ATTEMPTS_MAX = 3;

/**
 * Requests the report table from random peers, unless a table has already arrived. Call this on
 * every tick.
 */
export function requestPeerTable(context: Context): void {
  const { state } = context;
  if (state.hasPeerTable || state.tableRequestAttempts >= TABLE_REQUEST_ATTEMPTS_MAX) return;
  state.tableRequestAttempts += 1;
  for (const nodeIndex of drawPeers(state, BOOTSTRAP_PEERS, context.random)) {
    sendHello(context, nodeIndex, 0);
  }
}

/**
 * Challenges a node to prove that its epoch (its daemon's start time) is current. Does nothing if a
 * HELLO was sent to that node less than a tick ago and is still unanswered.
 */
export function sendChallenge(context: Context, nodeIndex: number): void {
  const outstandingHello = context.state.hellos.get(nodeIndex);
  if (outstandingHello && context.nowMs - outstandingHello.sentMs < TICK_MS) return;
  sendHello(context, nodeIndex, NO_PAGE);
}

/**
 * Returns whether a packet is a WELCOME with the nonce of the outstanding HELLO that this daemon
 * sent to the node.
 */
export function isChallengeResponse(
  { hellos }: DaemonState,
  nodeIndex: number,
  body: PacketBody,
): boolean {
  return body.type === 'welcome' && hellos.get(nodeIndex)?.nonce === body.nonce;
}

/**
 * Responds to a HELLO with the requested page of the report table. If the sender has not proven
 * that its epoch is current, the response contains only the nonce, which prevents amplification
 * attacks.
 */
export function handleHello(
  context: Context,
  nodeIndex: number,
  { nonce, page }: Hello,
  isEpochProven: boolean,
): void {
  const { state, nowMs } = context;
  const relayable = isEpochProven && page !== NO_PAGE ? listRelayable(context) : [];
  const nodeIndexes = relayable.slice(page * WELCOME_REPORTS_MAX, (page + 1) * WELCOME_REPORTS_MAX);
  const reports = packReports(state.table, nodeIndexes, nowMs);
  const pages = Math.ceil(relayable.length / WELCOME_REPORTS_MAX);
  sendPacket(context, state.roster.nodes[nodeIndex]!.id, {
    type: 'welcome',
    nonce,
    page,
    pages,
    reports,
  });
}

/**
 * Merges the reports of a WELCOME that matches an outstanding HELLO, and requests the next page if
 * there is one.
 */
export function receiveWelcome(context: Context, nodeIndex: number, body: Welcome): void {
  const { state, nowMs } = context;
  if (!isChallengeResponse(state, nodeIndex, body)) return;
  state.hellos.delete(nodeIndex);
  mergeRelayed(state, body.reports, 0, nowMs);
  if (body.page === NO_PAGE) return;
  state.hasPeerTable = true;
  if (body.page + 1 < body.pages) sendHello(context, nodeIndex, body.page + 1);
}

function sendHello(context: Context, nodeIndex: number, page: number): void {
  const { state, nowMs, random } = context;
  const nonce = createNonce(random);
  state.hellos.set(nodeIndex, { nonce, sentMs: nowMs });
  sendPacket(context, state.roster.nodes[nodeIndex]!.id, { type: 'hello', nonce, page });
}

/** Returns the indexes of the nodes whose reports are recent enough to be relayed. */
function listRelayable({ state, nowMs }: Context): number[] {
  const maxAgeMs = Math.min(dropTimeoutMs(state), AGE_MS_MAX);
  const nodeIndexes = [...state.roster.nodes.keys()];
  return nodeIndexes.filter((nodeIndex) => ageOf(state.table, nodeIndex, nowMs) <= maxAgeMs);
}
