/**
 * Replay protection: determines whether a packet is new, so that replayed packets have no effect.
 *
 * Every packet carries an epoch, which is the start time of the sending daemon, and a counter. A
 * sender's epoch only increases, and its counter increases within an epoch. The counter follows the
 * clock: epoch plus counter equals the sender's wall clock in milliseconds.
 *
 * A STATE packet, which carries load reports, must be newer than the previous one, because older
 * reports are worthless. Other packets may be reordered, so their last 64 counters are remembered
 * in a window. IPsec's window is a sliding range of sequence numbers, but dsh's counters have gaps,
 * so dsh's window stores individual counters.
 *
 * A daemon that has just started knows no epochs. It trusts a new epoch if epoch plus counter is
 * within five seconds of its own clock. If the difference is larger, it challenges the sender to
 * echo a nonce, which works even if a clock is wrong. An epoch lower than the known one is accepted
 * after such a challenge, so setting a clock back does not lock a node out. After a sender's epoch
 * has gone down in this way, its earlier packets could be replayed, so a new epoch from that sender
 * requires a challenge unless it is higher than every epoch seen before.
 *
 * @see RFC 4303, section 3.4.3, and RFC 6479, on anti-replay windows.
 */
import type { PacketHeader, RefusalKind } from '../wire/packet.ts';

/**
 * The most that a sender's clock may differ from the local clock before a new epoch requires a
 * challenge.
 *
 * An attacker can replay packets that are younger than this to a daemon that has just started;
 * older ones are refused. Challenging every epoch would double a large cluster's traffic for
 * minutes after startup, and would gain little where clocks agree.
 */
const CLOCK_TRUST_MS = 5000;
const WINDOW_ENTRIES = 64;

/** The anti-replay state of all peers, by node index. */
export interface ReplayState {
  /** The current epoch, or 0 if the node was never seen. */
  readonly epochs: Float64Array;
  /**
   * The highest epoch seen. If the node has since proven that a lower epoch is current, a packet
   * with this highest epoch may be a replay.
   */
  readonly highestEpochs: Float64Array;
  /** The counter of the last STATE in the current epoch. */
  readonly stateCounters: Float64Array;
  /**
   * The most recent counters, ascending. Present only for nodes that sent a packet other than
   * STATE.
   */
  readonly windows: Map<number, number[]>;
  /** Packets received since the last tick, for rate limiting. */
  readonly packetsThisTick: Uint16Array;
}

/** Returns an empty anti-replay state for `count` nodes. */
export function createReplayState(count: number): ReplayState {
  return {
    epochs: new Float64Array(count),
    highestEpochs: new Float64Array(count),
    stateCounters: new Float64Array(count).fill(-1),
    windows: new Map(),
    packetsThisTick: new Uint16Array(count),
  };
}

/**
 * How a packet's epoch relates to the sender's known epoch. `stale-epoch` and `unproven-epoch`
 * require a challenge.
 */
export type EpochVerdict = 'current' | 'new' | 'stale-epoch' | 'unproven-epoch';

/**
 * Classifies the epoch of a packet without changing any state.
 *
 * @param clockMs The local wall clock, in milliseconds since 1970.
 */
export function checkEpoch(
  { epochs, highestEpochs }: ReplayState,
  nodeIndex: number,
  { epoch, counter }: PacketHeader,
  clockMs: number,
): EpochVerdict {
  const knownEpoch = epochs[nodeIndex]!;
  if (epoch === knownEpoch) return 'current';
  if (epoch < knownEpoch) return 'stale-epoch';
  if (epoch <= highestEpochs[nodeIndex]!) return 'unproven-epoch';
  return Math.abs(epoch + counter - clockMs) <= CLOCK_TRUST_MS ? 'new' : 'unproven-epoch';
}

/** Makes `epoch` the node's current epoch and resets its counters. */
export function adoptEpoch(replayState: ReplayState, nodeIndex: number, epoch: number): void {
  replayState.epochs[nodeIndex] = epoch;
  replayState.highestEpochs[nodeIndex] = Math.max(replayState.highestEpochs[nodeIndex]!, epoch);
  replayState.stateCounters[nodeIndex] = -1;
  replayState.windows.delete(nodeIndex);
}

/** Records the counter of a STATE. Returns `replayed` if it is not newer than the previous one. */
export function acceptStateCounter(
  { stateCounters }: ReplayState,
  nodeIndex: number,
  counter: number,
): RefusalKind | undefined {
  if (counter <= stateCounters[nodeIndex]!) return 'replayed';
  stateCounters[nodeIndex] = counter;
  return undefined;
}

/**
 * Records the counter of any packet other than STATE. Returns `replayed` if it is a duplicate or
 * older than the whole window.
 */
export function acceptNonStateCounter(
  { windows }: ReplayState,
  nodeIndex: number,
  counter: number,
): RefusalKind | undefined {
  const window = windows.get(nodeIndex) ?? [];
  if (window.length === 0) windows.set(nodeIndex, window);
  const predecessorIndex = window.findLastIndex((seen) => seen <= counter);
  if (window[predecessorIndex] === counter) return 'replayed';
  if (predecessorIndex < 0 && window.length === WINDOW_ENTRIES) return 'replayed';
  window.splice(predecessorIndex + 1, 0, counter);
  if (window.length > WINDOW_ENTRIES) window.shift();
  return undefined;
}

/**
 * Returns the anti-replay state for a changed node list, which has `count` nodes. A node that is in
 * both the old and the new list keeps its state.
 */
export function remapReplayState(
  previous: ReplayState,
  count: number,
  previousIndexOf: (nodeIndex: number) => number | undefined,
): ReplayState {
  const remapped = createReplayState(count);
  for (let nodeIndex = 0; nodeIndex < count; nodeIndex += 1) {
    const previousIndex = previousIndexOf(nodeIndex);
    if (previousIndex === undefined) continue;
    remapped.epochs[nodeIndex] = previous.epochs[previousIndex]!;
    remapped.highestEpochs[nodeIndex] = previous.highestEpochs[previousIndex]!;
    remapped.stateCounters[nodeIndex] = previous.stateCounters[previousIndex]!;
    const window = previous.windows.get(previousIndex);
    if (window) remapped.windows.set(nodeIndex, window);
  }
  return remapped;
}
