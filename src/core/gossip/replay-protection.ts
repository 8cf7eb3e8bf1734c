/**
 * Tells which packets of a sender are new, so that replayed packets change nothing.
 *
 * A sender's epoch only rises, and its counter rises within an epoch. A STATE must be newer than
 * the last one, since an older one has no value. Requests and answers may overtake each other, so
 * the last 64 counters are remembered. RFC 4303 and 6479 do the same with a range of numbers; here
 * the counter follows the clock and jumps, so entries are kept instead.
 *
 * A daemon that has just started remembers nothing. Epoch plus counter is the sender's clock. If
 * that is within five seconds of its own clock, the daemon trusts the epoch. Otherwise it asks the
 * sender to echo a nonce, which also works if a clock is wrong. An epoch lower than the known one
 * is never trusted, but the sender can prove it in the same way. So a clock that was set back locks
 * no node out. After that, the earlier, higher epochs need proof too.
 */
import type { PacketHeader, RefusalKind } from '../wire/packet.ts';

/**
 * How far clocks may differ before a new epoch needs proof. Packets recorded within this time can
 * deceive a daemon that has just started; older ones cannot. Asking for proof of every epoch would
 * double the packets of a large cluster for minutes after a start. It would gain little where
 * clocks agree.
 */
const CLOCK_TRUST_MS = 5000;
const WINDOW_ENTRIES = 64;

/** One row for each slot of the roster. */
export interface Freshness {
  /** 0: the node was never heard. */
  readonly epochs: Float64Array;
  /**
   * The highest epoch so far. If a lower one was proven since, a packet with this epoch may be a
   * replay.
   */
  readonly highest: Float64Array;
  /** Counter of the last STATE in this epoch. */
  readonly counters: Float64Array;
  /** The last counters, ascending; kept only for senders of requests or answers. */
  readonly windows: Map<number, number[]>;
  /** Packets since the last tick. */
  readonly packets: Uint16Array;
}

export function createFreshness(count: number): Freshness {
  return {
    epochs: new Float64Array(count),
    highest: new Float64Array(count),
    counters: new Float64Array(count).fill(-1),
    windows: new Map(),
    packets: new Uint16Array(count),
  };
}

export type EpochVerdict = 'current' | 'new' | 'stale-epoch' | 'unproven-epoch';

export function judgeEpoch(
  { epochs, highest }: Freshness,
  slot: number,
  { epoch, counter }: PacketHeader,
  clockMs: number,
): EpochVerdict {
  const known = epochs[slot]!;
  if (epoch === known) return 'current';
  if (epoch < known) return 'stale-epoch';
  if (epoch <= highest[slot]!) return 'unproven-epoch';
  return Math.abs(epoch + counter - clockMs) <= CLOCK_TRUST_MS ? 'new' : 'unproven-epoch';
}

export function adoptEpoch(freshness: Freshness, slot: number, epoch: number): void {
  freshness.epochs[slot] = epoch;
  freshness.highest[slot] = Math.max(freshness.highest[slot]!, epoch);
  freshness.counters[slot] = -1;
  freshness.windows.delete(slot);
}

/** Notes a STATE. Returns a reason if it is not newer than the last one. */
export function noteStateCounter(
  { counters }: Freshness,
  slot: number,
  counter: number,
): RefusalKind | undefined {
  if (counter <= counters[slot]!) return 'replayed';
  counters[slot] = counter;
  return undefined;
}

/**
 * Notes any other packet. Returns a reason if it was seen before or is older than all remembered
 * ones.
 */
export function noteRequestCounter(
  { windows }: Freshness,
  slot: number,
  counter: number,
): RefusalKind | undefined {
  const window = windows.get(slot) ?? [];
  if (window.length === 0) windows.set(slot, window);
  const before = window.findLastIndex((seen) => seen <= counter);
  if (window[before] === counter) return 'replayed';
  if (before < 0 && window.length === WINDOW_ENTRIES) return 'replayed';
  window.splice(before + 1, 0, counter);
  if (window.length > WINDOW_ENTRIES) window.shift();
  return undefined;
}

/** Keeps the rows of nodes that are in both rosters. */
export function moveFreshness(
  previous: Freshness,
  count: number,
  oldSlotOf: (slot: number) => number | undefined,
): Freshness {
  const moved = createFreshness(count);
  for (let slot = 0; slot < count; slot += 1) {
    const old = oldSlotOf(slot);
    if (old === undefined) continue;
    moved.epochs[slot] = previous.epochs[old]!;
    moved.highest[slot] = previous.highest[old]!;
    moved.counters[slot] = previous.counters[old]!;
    const window = previous.windows.get(old);
    if (window) moved.windows.set(slot, window);
  }
  return moved;
}
