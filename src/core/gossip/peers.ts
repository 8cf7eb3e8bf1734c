/**
 * Which peers are told each tick, of which nodes, and when a silent node is dropped.
 *
 * Each tick goes to F = min(N - 1, 32) peers and carries K = min(64, N - 1 - F) records of others.
 * Up to 33 nodes, every node tells all others, as in the original. From a few hundred nodes on the
 * cost is constant: 21 packets and 29 kB a second.
 */
import type { DaemonState, Round } from '../daemon-state.ts';
import { ageOf, type Table, TICK_MS } from './table.ts';
import { RELAYED_MAX } from '../wire/packet.ts';
import { AGE_MS_MAX } from '../wire/load-report.ts';

/** How many peers each tick is sent to. */
export const FAN_OUT_MAX = 32;
/** Share of the relayed records that are the newest ones; the others are picked in turn. */
const FRESHEST_SHARE = 7 / 8;
/** Records older than three ticks are not used for a choice. */
export const USABLE_TICKS = 3;
/** How rarely a live node may be dropped by bad luck: once in this many. */
const LUCK = 1e6;
/** Correction for the age of relayed records, fitted to simulations of 256 to 2,000 nodes. */
const SPREAD_FACTOR = 1.08;
/** A daemon whose own ticks are late waits longer for others: up to eight times as long. */
export const HEALTH_MAX = 7;

export function fanOut({ roster }: DaemonState): number {
  return Math.min(roster.nodes.length - 1, FAN_OUT_MAX);
}

export function relayCount(state: DaemonState): number {
  return Math.min(RELAYED_MAX, state.roster.nodes.length - 1 - fanOut(state));
}

/** Older records are not used for a choice. */
export function usableMs({ health }: DaemonState): number {
  return USABLE_TICKS * TICK_MS * (1 + health);
}

/**
 * A node that is silent for longer is dropped. If not every node is told directly, this includes
 * the time that news takes to spread, from the node itself or through others.
 */
export function memberMs(state: DaemonState): number {
  return (state.maxLoops * TICK_MS + roundMs(state)) * (1 + state.health);
}

function roundMs(state: DaemonState): number {
  const count = state.roster.nodes.length;
  const told = fanOut(state);
  if (told >= count - 1) return 0;
  const directMs = (TICK_MS * Math.log(LUCK)) / -Math.log(1 - told / (count - 1));
  const freshest = FRESHEST_SHARE * relayCount(state);
  const spreadMs = (SPREAD_FACTOR * count * TICK_MS) / (told * freshest);
  return Math.min(directMs, spreadMs * Math.log(LUCK));
}

/** Notes how late the own tick was (the local health of Lifeguard, DSN 2018). */
export function noteLateness(state: DaemonState, lateMs: number): void {
  const ticks = Math.round(lateMs / TICK_MS);
  const worse = lateMs > TICK_MS / 2 ? Math.max(1, ticks) : -1;
  state.health = Math.max(0, Math.min(HEALTH_MAX, state.health + worse));
}

/** Returns `count` different peers, or all if there are fewer. */
export function drawPeers(
  { round, selfSlot }: { readonly round: Round; readonly selfSlot: number },
  count: number,
  random: () => number,
): number[] {
  const wanted = Math.min(count, round.slots.length - 1);
  const drawn = new Set<number>();
  while (drawn.size < wanted) {
    if (round.left === 0) round.left = round.slots.length;
    const picked = Math.floor(random() * round.left);
    round.left -= 1;
    const slot = round.slots[picked]!;
    round.slots[picked] = round.slots[round.left]!;
    round.slots[round.left] = slot;
    if (slot !== selfSlot) drawn.add(slot);
  }
  return [...drawn];
}

/**
 * Picks the records of other nodes that are sent along with the own one, at most `count`. Most are the
 * newest, so that tables stay fresh. The rest are picked in turn, so that no node is left out for good.
 */
export function pickRelays(state: DaemonState, count: number, nowMs: number): number[] {
  if (count === 0) return [];
  // An older record does not fit the age field and would seem younger on arrival.
  const limitMs = Math.min(memberMs(state), AGE_MS_MAX);
  const picked = pickFreshest(state.table, Math.ceil(count * FRESHEST_SHARE), limitMs, nowMs);
  return [...picked, ...pickInTurn(state, count - picked.length, new Set(picked), limitMs, nowMs)];
}

/**
 * Finds the smallest ages in one pass. After the first few hundred, a new age is rarely among them,
 * so ten thousand nodes take about ten thousand comparisons.
 */
function pickFreshest(table: Table, count: number, limitMs: number, nowMs: number): number[] {
  const slots: number[] = [];
  const ages: number[] = [];
  for (let slot = 0; slot < table.known.length; slot += 1) {
    const ageMs = ageOf(table, slot, nowMs);
    if (ageMs > limitMs || (ages.length === count && ageMs >= ages[count - 1]!)) continue;
    let at = Math.min(ages.length, count - 1);
    for (; at > 0 && ages[at - 1]! > ageMs; at -= 1) {
      ages[at] = ages[at - 1]!;
      slots[at] = slots[at - 1]!;
    }
    ages[at] = ageMs;
    slots[at] = slot;
  }
  return slots;
}

function pickInTurn(
  state: DaemonState,
  count: number,
  taken: ReadonlySet<number>,
  limitMs: number,
  nowMs: number,
): number[] {
  const { table } = state;
  const slots: number[] = [];
  for (let looked = 0; looked < table.known.length && slots.length < count; looked += 1) {
    state.relayTurn = (state.relayTurn + 1) % table.known.length;
    const slot = state.relayTurn;
    if (!taken.has(slot) && ageOf(table, slot, nowMs) <= limitMs) slots.push(slot);
  }
  return slots;
}
