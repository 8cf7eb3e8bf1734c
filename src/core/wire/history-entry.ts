/**
 * An entry of the runtime history, which the client stores and sends with its request. It is eight
 * 32-bit numbers in the host's byte order, as in `native/client/history/history-table.h`:
 *
 *     check, state, writtenTicks, runMs, cpuMs, systemMs, firstTrips, repeatTrips
 *
 * The overhead of running remotely is counted in _trips_: a time divided by that of one file
 * request. So a measurement from one link also applies to another.
 */

/** The size of an entry. */
export const HISTORY_ENTRY_BYTES = 32;

/** What a remote run contributes to an entry. */
export interface Measurement {
  /** The elapsed time of the last run, without the time that it waited for the network. */
  readonly runMs: number;
  /** The overhead on a node that has not run the command before. */
  readonly firstTrips: number;
  /** The overhead on a node that has. */
  readonly repeatTrips: number;
}

/** What is known about a command that has succeeded before. */
export interface HistoryEntry {
  /** As in `Measurement`. */
  readonly runMs: number;
  /** The CPU time of the last run, or in a build the average of the last few. */
  readonly cpuMs: number;
  /** The CPU time that the last local run spent in the kernel. */
  readonly systemMs: number;
  /** Undefined if the command has only run locally. */
  readonly trips: Omit<Measurement, 'runMs'> | undefined;
}

/** What the file server has cost a command, as its node reports it. */
export interface FileWait {
  /** The time in which at least one request was pending. */
  readonly waitMs: number;
  readonly requestCount: number;
  /** How many of the requests were changes, which no cache saves. */
  readonly changeCount: number;
}

const STATE_MEASURED = 1;
const RUN_MS_INDEX = 3;
const UINT32_MAX = 2 ** 32 - 1;

/** Decodes an entry. Returns undefined if it holds no successful run. */
export function decodeHistoryEntry(bytes: Uint8Array): HistoryEntry | undefined {
  const [, state, , runMs = 0, cpuMs = 0, systemMs = 0, firstTrips = 0, repeatTrips = 0] =
    toNumbers(bytes);
  if (state !== STATE_MEASURED) return undefined;
  const trips = firstTrips === UINT32_MAX ? undefined : { firstTrips, repeatTrips };
  return { runMs, cpuMs, systemMs, trips };
}

/** Returns the number that tells apart the commands whose entries have the same place. */
export function readCheck(bytes: Uint8Array): number {
  return toNumbers(bytes)[0]!;
}

/** Returns a copy of an entry with another `runMs`. */
export function replaceRunMs(bytes: Uint8Array, runMs: number): Uint32Array {
  return toNumbers(bytes).with(RUN_MS_INDEX, toCount(runMs));
}

/** Rounds a number so that it fits into an entry. */
export function toCount(value: number): number {
  return Math.min(Math.max(Math.round(value), 0), UINT32_MAX - 1);
}

function toNumbers(bytes: Uint8Array): Uint32Array {
  return new Uint32Array(new Uint8Array(bytes).buffer);
}
