/** Describes what a command has cost on the link: the notices about long waits, and the summary of `-v`. */
import { FAST_RTT_MS } from '../fast-link.ts';
import { formatCount, formatDuration, formatRtt, formatSize } from '../text/quantity.ts';
import { SPOOL_BYTES_MAX } from '../wire/frame.ts';

/** What a command has waited for and transferred. Directions are those of the local node. */
export interface Traffic {
  /** The file operations that have waited for a response. Those that overlap count once. */
  readonly roundTripCount: number;
  /** The time that it has waited for what the node had not cached. */
  readonly readMs: number;
  /** The time that it has waited for all other file operations, most of which are changes. */
  readonly changeMs: number;
  readonly sentBytes: number;
  readonly receivedBytes: number;
}

/** The traffic of a command that has not started. */
export const NO_TRAFFIC: Traffic = {
  roundTripCount: 0,
  readMs: 0,
  changeMs: 0,
  sentBytes: 0,
  receivedBytes: 0,
};

/** How long a command must have waited for a slow link before a notice explains the delay. */
export const DELAY_NOTICE_MS = 5000;
/**
 * How long a command must have waited before the link is measured. This leaves time for several
 * samples before the notice.
 */
const MEASUREMENT_START_MS = 1000;
/**
 * The throughput from which a link counts as fast: 250 Mbit/s. A transfer that saturates a fast
 * link also inflates its round-trip time.
 */
const FAST_BYTES_PER_MS = 31_250;

/** Returns the sum of a total and some further traffic. */
export function addTraffic(total: Traffic, more: Partial<Traffic>): Traffic {
  return {
    roundTripCount: total.roundTripCount + (more.roundTripCount ?? 0),
    readMs: total.readMs + (more.readMs ?? 0),
    changeMs: total.changeMs + (more.changeMs ?? 0),
    sentBytes: total.sentBytes + (more.sentBytes ?? 0),
    receivedBytes: total.receivedBytes + (more.receivedBytes ?? 0),
  };
}

/** Parses the message of the file server's `traffic` event (`src/core/wire/file-server.ts`). */
export function parseTraffic(message: string): Traffic {
  const numbers = message.split(' ').map(Number);
  const [roundTripCount = 0, readMs = 0, changeMs = 0, sentBytes = 0, receivedBytes = 0] = numbers;
  return { roundTripCount, readMs, changeMs, sentBytes, receivedBytes };
}

/** Returns whether to measure the link again. `rttMs` is the smallest result so far, or Infinity. */
export function shouldMeasureLink({ readMs, changeMs }: Traffic, rttMs: number): boolean {
  return readMs + changeMs >= MEASUREMENT_START_MS && rttMs > FAST_RTT_MS;
}

/** Returns whether a command's file operations have waited long enough to explain, on a slow link. */
export function isDelayed(traffic: Traffic, rttMs: number): boolean {
  const waitedMs = traffic.readMs + traffic.changeMs;
  const bytesPerMs = (traffic.sentBytes + traffic.receivedBytes) / waitedMs;
  return waitedMs >= DELAY_NOTICE_MS && rttMs > FAST_RTT_MS && bytesPerMs < FAST_BYTES_PER_MS;
}

/** Returns the main cause of a delayed command's waits, and the remedy. */
export function describeDelay(node: string, rttMs: number, { readMs, changeMs }: Traffic): string {
  const link = describeLink(node, rttMs);
  return readMs >= changeMs
    ? `${link} is filling its cache with the files that this command reads; please wait, later runs will be faster`
    : `${link} waits for the network at each file that this command changes; to avoid that, use --node-dir DIR or --sync`;
}

/** Returns the notice for a copy of `--sync` that has shown no progress, because it is still listing files. */
export function describeComparison(node: string, rttMs: number): string {
  return `${describeLink(node, rttMs)} is comparing its workspace with the project; please wait, or make git ignore the directories that have many files`;
}

function describeLink(node: string, rttMs: number): string {
  return `${node} (${formatRtt(rttMs)} away)`;
}

/** Returns the last line of `-v`. */
export function describeTraffic(node: string, traffic: Traffic): string {
  const roundTrips = formatCount(traffic.roundTripCount, 'round trip');
  const [sent, received] = [traffic.sentBytes, traffic.receivedBytes].map(formatSize);
  return `${node}: waited for ${roundTrips}; sent ${sent}, received ${received}`;
}

/** Returns the notice for a `--sync` command that an outage has blocked, because its spool was full. */
export function describeBlockedOutput(node: string, blockedMs: number): string {
  const limits = `${formatSize(SPOOL_BYTES_MAX)} per stream, or a tenth of the free space in /var/tmp`;
  return `${node}: the command had to wait ${formatDuration(blockedMs)} during the outage, because its output exceeded what the node stores (${limits}); to avoid that, make it write to a file`;
}
