/**
 * Splits the time of a remote run into the command's own time and the overhead of running remotely,
 * and predicts that overhead on another node. `wire/history-entry.ts` defines the unit, the trip.
 */
import type { PastRuns } from '../wire/command-profile.ts';
import {
  type FileWait,
  type HistoryEntry,
  type Measurement,
  toCount,
} from '../wire/history-entry.ts';
import type { Candidate } from './cost.ts';

/** What the agent has observed of one remote run. */
export interface RemoteRun extends FileWait {
  /** From START until the final frame. */
  readonly elapsedMs: number;
  readonly cpuMs: number;
  /** The size of the command's input and output. */
  readonly streamBytes: number;
  readonly rttMs: number;
  /** Whether the node had the command's files already. */
  readonly isCached: boolean;
}

/** The time that both ends spend on a request, in addition to the RTT. */
const REQUEST_MS = 0.5;
/** A longer wait for each request points to a busy host or an outage, rather than to the command. */
const TRIPS_PER_REQUEST_MAX = 4;
/** Common links carry about this much in the time of one request. */
const STREAM_BYTES_PER_TRIP = 65_536;
/** Starting a command takes a reservation and START. */
const START_ROUND_TRIPS = 2;
/** A cold node needs a login and a mount first. */
const COLD_START_MS = 500;
const COLD_START_ROUND_TRIPS = 25;
/** Cached files are still read through FUSE, at about this fraction of the cost of fetching them. */
const CACHED_COST_FRACTION = 0.05;
/** For a command that has only run locally, its time in the kernel stands in for its file operations. */
const TRIPS_PER_SYSTEM_MS = 16;
const GUESSED_TRIPS_MAX = 2000;

/** Returns what to store in the history after a remote run. */
export function measureRemoteRun(run: RemoteRun, earlier: HistoryEntry | undefined): Measurement {
  const { elapsedMs, cpuMs, waitMs, requestCount, changeCount, rttMs } = run;
  const tripMs = rttMs + REQUEST_MS;
  // A command may compute while it waits, so it takes at least its CPU time.
  const runMsMin = Math.min(cpuMs, elapsedMs);
  const withoutFilesMs = Math.max(runMsMin, elapsedMs - rttMs - waitMs);
  const streamTrips = Math.min(
    run.streamBytes / STREAM_BYTES_PER_TRIP,
    (withoutFilesMs - runMsMin) / tripMs,
  );
  const fileTrips = Math.min(waitMs / tripMs, TRIPS_PER_REQUEST_MAX * requestCount);
  const allTrips = fileTrips + streamTrips;
  const uncacheableTrips = fileTrips * Math.min(1, changeCount / (requestCount || 1)) + streamTrips;
  return {
    runMs: toCount(withoutFilesMs - streamTrips * tripMs),
    firstTrips: toCount(Math.max(allTrips, run.isCached ? (earlier?.trips?.firstTrips ?? 0) : 0)),
    repeatTrips: toCount(run.isCached ? allTrips : uncacheableTrips),
  };
}

/**
 * Returns what placement needs to know of an entry.
 *
 * @param isBuild If true, the entry stands for many commands that ran side by side, so only their
 *   average CPU time is meaningful.
 */
export function toPastRuns(entry: HistoryEntry, isBuild: boolean): PastRuns {
  const { runMs, cpuMs, systemMs, trips } = entry;
  const guessedTrips = Math.min(TRIPS_PER_SYSTEM_MS * systemMs, GUESSED_TRIPS_MAX);
  return {
    runMs: isBuild ? cpuMs : runMs,
    cpuMs,
    ...(trips ?? { firstTrips: guessedTrips, repeatTrips: 0 }),
  };
}

/** Returns how much longer a command takes on a remote node than on an equal local one. */
export function estimateOverheadMs(
  { firstTrips, repeatTrips }: PastRuns,
  { rttMs, isWarm }: Pick<Candidate, 'rttMs' | 'isWarm'>,
  isCached: boolean,
): number {
  const cachedTrips = repeatTrips + CACHED_COST_FRACTION * firstTrips;
  const trips = isCached ? cachedTrips : Math.max(firstTrips, cachedTrips);
  const coldStartMs = isWarm ? 0 : COLD_START_MS + COLD_START_ROUND_TRIPS * rttMs;
  return coldStartMs + START_ROUND_TRIPS * rttMs + trips * (rttMs + REQUEST_MS);
}
