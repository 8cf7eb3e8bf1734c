/**
 * The daemon's time sources: a monotonic clock that includes system suspend, and the epoch (the
 * daemon's start time, not the Unix epoch).
 *
 * The monotonic clock of Node.js stops during suspend. With that clock, a laptop that resumes would
 * treat hours-old load reports as fresh, and gossip about nodes that have since gone down.
 */
import { constants } from 'node:fs';
import { uptime } from 'node:os';
import { join } from 'node:path';
import { hasAccess, readText } from '../os/read-files.ts';
import { describeReason } from '../os/system-error.ts';
import { replaceFileSync } from '../os/write-files.ts';
import type { Log } from './log.ts';

/** The system clocks from which `createClock` derives its time. */
interface ClockSources {
  /** Reads the monotonic clock, which stops while the system is suspended. */
  readonly readMonotonicMs: () => number;
  /** Reads the wall clock, which can be stepped in either direction. */
  readonly readWallMs: () => number;
  /** Reads the uptime, which advances during suspend, but requires reading a file. */
  readonly readUptimeMs: () => number;
}

/**
 * The jump of the wall clock beyond which `createClock` checks whether the system was suspended.
 * The value exceeds the measurement error of the uptime, and is shorter than the timeout after
 * which a node counts as down.
 */
const JUMP_MS_MIN = 1000;

const systemClocks: ClockSources = {
  readMonotonicMs: () => performance.now(),
  readWallMs: () => Date.now(),
  readUptimeMs: () => 1000 * uptime(),
};

/** Returns a monotonic clock in milliseconds that also advances during suspend. */
export function createClock({
  readMonotonicMs,
  readWallMs,
  readUptimeMs,
}: ClockSources = systemClocks): () => number {
  const uptimeOffsetMs = readUptimeMs() - readMonotonicMs();
  let wallOffsetMs = readWallMs() - readMonotonicMs();
  let suspendedMs = 0;
  return () => {
    const nowMs = readMonotonicMs();
    // A suspend makes the wall clock jump ahead of the monotonic clock, so uptime is read only
    // after such a jump.
    if (Math.abs(readWallMs() - nowMs - wallOffsetMs) > JUMP_MS_MIN) {
      wallOffsetMs = readWallMs() - nowMs;
      const missedMs = readUptimeMs() - nowMs - uptimeOffsetMs;
      if (missedMs - suspendedMs > JUMP_MS_MIN / 2) suspendedMs = missedMs;
    }
    return nowMs + suspendedMs;
  };
}

/**
 * The daemon's epoch, and the file in which it is saved. The epoch is the start time by which peers
 * tell this run of the daemon from earlier runs. It must increase with every start, or peers would
 * reject new packets as stale. The file lets the next run choose a later epoch even if the wall
 * clock was set back.
 *
 * The file also holds a bound on the job IDs in use. The next run continues from that bound, even
 * after a crash, so that a stale `dshctl kill f17` cannot hit another command.
 */
interface EpochFile {
  readonly epoch: number;
  /** The highest job ID that earlier runs may have used. This run's must be higher. */
  readonly lastJobId: number;
  /** Keeps later runs from using the IDs up to `job`. Call this before a client sees that ID. */
  reserveJobIds(job: number): void;
  /**
   * Saves the epoch; call this when the rest of startup has succeeded. At shutdown, `close` saves
   * the epoch plus the daemon's running time, so that the next epoch is later than every packet of
   * this run.
   */
  persist(): { close(): void };
}

/**
 * The number of job IDs that are reserved at once, so that few placements have to write the file.
 */
const JOB_ID_BLOCK = 1000;
/** The saved job ID beyond which a run starts over from 1, because packets have 32 bits for it. */
const FIRST_JOB_ID_MAX = 2 ** 30;
/**
 * The limit on a saved epoch, which is ignored unless it fits in the 48 bits that packets have for
 * it.
 */
const EPOCH_MAX = 2 ** 48;

interface EpochLocation {
  /** The value of `--state-dir`. */
  readonly stateDirectory: string | undefined;
  readonly socketPath: string;
  readonly nodeName: string;
}

/**
 * Reads the previous run's epoch from the epoch file, and picks a later epoch for this run,
 * normally the current time. If the file cannot be written, `persist` logs the error, and the next
 * run relies on the wall clock alone.
 */
export function loadEpochFile(location: EpochLocation, log: Log): EpochFile {
  const path = epochPath(location);
  const startedMs = performance.now();
  const [savedEpoch, savedJobId] = readText(path)?.split(' ') ?? [];
  const epoch = Math.max(Date.now(), parseBelow(savedEpoch, EPOCH_MAX) + 1);
  const lastJobId = parseBelow(savedJobId, FIRST_JOB_ID_MAX);
  let reservedJobId = lastJobId;

  const save = (value: number): void => {
    try {
      replaceFileSync(path, `${value} ${reservedJobId}\n`);
    } catch (error) {
      log(
        `cannot save the start time in ${path}: ${describeReason(error)}; choose another directory with --state-dir`,
      );
    }
  };

  return {
    epoch,
    lastJobId,
    reserveJobIds(job) {
      if (job <= reservedJobId) return;
      reservedJobId = Math.ceil(job / JOB_ID_BLOCK) * JOB_ID_BLOCK;
      save(epoch);
    },
    persist() {
      save(epoch);
      return { close: () => save(Math.ceil(epoch + performance.now() - startedMs)) };
    },
  };
}

const SYSTEM_DIRECTORY = '/var/lib/dsh';

/**
 * Returns the path of the epoch file. The file is put next to the control socket only as a last
 * resort, because a reboot may empty that directory.
 */
function epochPath({ stateDirectory, socketPath, nodeName }: EpochLocation): string {
  const directory =
    stateDirectory ?? [process.env['STATE_DIRECTORY'], SYSTEM_DIRECTORY].find(isWritableDirectory);
  return directory === undefined ? `${socketPath}.epoch` : join(directory, `epoch-${nodeName}`);
}

function isWritableDirectory(directory: string | undefined): boolean {
  return hasAccess(directory ?? '', constants.W_OK | constants.X_OK);
}

/** Parses a positive integer below `limit`. Returns 0 for anything else. */
function parseBelow(text: string | undefined, limit: number): number {
  const value = Number(text);
  return Number.isSafeInteger(value) && value > 0 && value < limit ? value : 0;
}
