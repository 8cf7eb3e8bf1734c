/**
 * Measures the round-trip time (RTT) to each peer from the packets that daemons exchange anyway.
 *
 * Every packet carries the sender's clock (`timestamp`), and an `echo`: the last timestamp from the
 * receiver, plus the time since it arrived. The receiver's clock minus the echo is one sample.
 * Neither clock needs to be set correctly.
 *
 * A sample includes the time that both daemons waited for a CPU, which only ever adds to it. So
 * the estimate is the minimum of the recent samples. On a busy host, even that can look like a slow
 * link, so a daemon verifies each rise with a few probes.
 *
 * @see RFC 9616, in which the Babel routing protocol measures RTTs in the same way.
 */
import { FAST_RTT_MS } from '../fast-link.ts';
import type { Packet, PacketTimestamps } from '../wire/packet.ts';
import { TICK_MS } from './report-table.ts';

/** What a daemon knows about the delay to its peers. */
export interface RoundTrips {
  /** The peers that have recently sent a packet, by node ID. */
  readonly peers: Map<number, Peer>;
  /** The samples of all peers together. */
  readonly nearest: WindowedMinimum;
}

interface Peer extends WindowedMinimum {
  /** The timestamp of the peer's last packet. */
  timestamp: number;
  receivedMs: number;
  /** When the peer last replied during a placement. */
  repliedMs: number;
  /** The estimate that the last probes have verified. */
  verifiedMs: number;
  /** How many probes the current verification may still send. */
  probesLeft: number;
}

/** The lowest samples of the current and the previous period, or Infinity if there were none. */
interface WindowedMinimum {
  period: number;
  currentMs: number;
  previousMs: number;
}

/** The longest valid sample. Longer ones come from a stalled or restarted daemon. */
const RTT_MS_MAX = 2000;
/**
 * The length of a period of `WindowedMinimum`. A sample counts for one or two periods, so the
 * estimate follows a slower link within 12 s.
 */
const PERIOD_MS = 4 * TICK_MS;
/**
 * The maximum age of an echoed timestamp. An older one is not echoed, because the two clocks may
 * have drifted apart since.
 */
const ECHO_AGE_MS_MAX = 3 * TICK_MS;

/**
 * The factor by which the estimate must rise to be verified. Probing stops once the link proves
 * fast.
 */
const VERIFIED_RISE = 1.5;
const VERIFICATION_PROBES = 16;

/** Returns the state of a daemon that has measured nothing yet. */
export function createRoundTrips(): RoundTrips {
  return { peers: new Map(), nearest: createWindowedMinimum() };
}

/**
 * Returns the RTT to the node with the ID `node`. In a large cluster, few peers have recent samples.
 * The others are presumed to be as far away as the nearest peer, which is right for a laptop on a
 * VPN. Returns 0 if there are no samples at all.
 */
export function estimateRttMs({ peers, nearest }: RoundTrips, node: number, nowMs: number): number {
  const peer = peers.get(node);
  return (peer && readMinimum(peer, nowMs)) ?? readMinimum(nearest, nowMs) ?? 0;
}

/** Returns how much longer a reply may take than on a fast link: the RTT, plus half for jitter. */
export function linkDelayMs(roundTrips: RoundTrips, node: number, nowMs: number): number {
  const rttMs = estimateRttMs(roundTrips, node, nowMs);
  return rttMs > FAST_RTT_MS ? 1.5 * rttMs : 0;
}

/** Returns the timestamps for a packet to the node with the ID `node`. */
export function createTimestamps(
  { peers }: RoundTrips,
  node: number,
  nowMs: number,
): PacketTimestamps {
  const peer = peers.get(node);
  const canEcho = peer !== undefined && nowMs - peer.receivedMs <= ECHO_AGE_MS_MAX;
  return {
    timestamp: toTimestamp(nowMs),
    echo: canEcho ? (peer.timestamp + toTimestamp(nowMs - peer.receivedMs)) >>> 0 : 0,
  };
}

/** Records the timestamps of a valid packet from the node with the ID `node`. */
export function recordTimestamps(
  { peers, nearest }: RoundTrips,
  node: number,
  { timestamp, echo }: PacketTimestamps,
  nowMs: number,
): void {
  const peer = peers.get(node) ?? createPeer();
  peers.set(node, peer);
  peer.timestamp = timestamp;
  peer.receivedMs = nowMs;

  // Timestamps wrap around, so their difference is a signed 32-bit number.
  const sampleMs = ((toTimestamp(nowMs) - echo) | 0) / 1000;
  // Clock drift can make a sample from a fast link slightly negative.
  if (echo === 0 || sampleMs < -FAST_RTT_MS || sampleMs > RTT_MS_MAX) return;
  addSample(peer, Math.max(0, sampleMs), nowMs);
  addSample(nearest, Math.max(0, sampleMs), nowMs);
}

/**
 * Advances the verification of the estimate for a packet's sender, and returns whether to send it a
 * probe now. Call this after `recordTimestamps`.
 */
export function takeVerificationProbe(
  { peers }: RoundTrips,
  { sender, body }: Packet,
  nowMs: number,
): boolean {
  const peer = peers.get(sender)!;
  const rttMs = readMinimum(peer, nowMs) ?? 0;
  if (rttMs <= FAST_RTT_MS) {
    peer.verifiedMs = 0;
    peer.probesLeft = 0;
    return false;
  }
  // If two daemons answered each other's probes with probes, the packets would queue up.
  if (body.type === 'probe' && peer.probesLeft > 0) return false;
  const hasRisen = rttMs > VERIFIED_RISE * peer.verifiedMs;
  if (hasRisen && peer.probesLeft === 0) peer.probesLeft = VERIFICATION_PROBES;
  if (peer.probesLeft === 0) {
    peer.verifiedMs = Math.min(peer.verifiedMs, rttMs);
    return false;
  }
  peer.probesLeft -= 1;
  peer.verifiedMs = rttMs;
  return true;
}

/** Forgets the peers whose samples have all expired. Call this on every tick. */
export function expireRoundTrips({ peers }: RoundTrips, nowMs: number): void {
  for (const [node, { receivedMs }] of peers) {
    if (nowMs - receivedMs > 2 * PERIOD_MS) peers.delete(node);
  }
}

function createPeer(): Peer {
  return {
    ...createWindowedMinimum(),
    timestamp: 0,
    receivedMs: 0,
    repliedMs: -Infinity,
    verifiedMs: 0,
    probesLeft: 0,
  };
}

function createWindowedMinimum(): WindowedMinimum {
  return { period: -Infinity, currentMs: Infinity, previousMs: Infinity };
}

function addSample(minimum: WindowedMinimum, sampleMs: number, nowMs: number): void {
  const period = Math.floor(nowMs / PERIOD_MS);
  if (period !== minimum.period) {
    minimum.previousMs = period === minimum.period + 1 ? minimum.currentMs : Infinity;
    minimum.currentMs = Infinity;
    minimum.period = period;
  }
  minimum.currentMs = Math.min(minimum.currentMs, sampleMs);
}

function readMinimum(minimum: WindowedMinimum, nowMs: number): number | undefined {
  if (Math.floor(nowMs / PERIOD_MS) > minimum.period + 1) return undefined;
  return Math.min(minimum.currentMs, minimum.previousMs);
}

function toTimestamp(timeMs: number): number {
  return Math.round(timeMs * 1000) >>> 0;
}
