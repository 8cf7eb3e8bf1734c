/**
 * The reservation table of a node: its reservations by dispatcher, and the resource locks that have
 * none. A job is live from its reservation until it finishes. The table records each start and
 * finish, to correct the measured load (`load-estimate.ts`).
 */
import type { GrantedGpu } from '../gpus.ts';
import { addCpus } from '../wire/constraints.ts';
import {
  createLoadCorrection,
  decayImpulses,
  type LoadCorrection,
  queueImpulse,
} from './load-estimate.ts';
import type { ResourceLock } from './resource-locks.ts';
import type { Allocation } from '../wire/allocation.ts';

/**
 * The time constant with which measured free memory is assumed to catch up exponentially with a new
 * job's reservation.
 */
const MEMORY_TAU_MS = 5000;
const ENTRIES_MAX = 65_536;
/**
 * How long a reading of the locks stays valid. This is just under the idle sampling interval, so
 * that locks are read at least once a second.
 */
const LOCKS_TTL_MS = 950;

/**
 * An allocation for one job, which is identified by the node ID of its dispatcher and by the job ID
 * that the dispatcher assigned.
 */
export interface Reservation extends Allocation {
  readonly dispatcher: number;
  readonly job: number;
  readonly gpus?: readonly GrantedGpu[];
}

/** A reservation and the progress of its job. */
export interface ReservationEntry extends Reservation {
  readonly reservedMs: number;
  /** When the job started, or undefined until then. */
  startedMs: number | undefined;
  isFinished: boolean;
}

/** The reservations on the local node, with running totals. */
export interface ReservationTable extends LoadCorrection {
  /** The reservations, by the dispatcher's node ID and then by job ID. */
  readonly jobs: Map<number, Map<number, ReservationEntry>>;
  /** The number of entries in `jobs`. */
  liveJobCount: number;
  /** CPUs reserved by all live jobs. */
  liveCpus: number;
  /** CPUs that are dedicated to jobs. */
  dedicatedCpus: number;
  /** Live jobs that have reserved memory. */
  readonly withMemory: Set<ReservationEntry>;
  /** Jobs that have GPUs, or had some when the node was last sampled. */
  readonly withGpus: Set<ReservationEntry>;
  /** The lock IDs of the live jobs. */
  readonly lockIds: Set<number>;
  /** The resource locks on the node that belong to no live job, as read at `locksReadMs`. */
  foreignLocks: readonly ResourceLock[];
  /** CPUs that are dedicated to the jobs in `foreignLocks`. */
  foreignCpus: number;
  locksReadMs: number;
  /** Whether the locks must be read again before the node makes another offer. */
  hasStaleLocks: boolean;
  /**
   * The last ID of a placeholder entry, counting down from 0. Placeholders represent jobs whose
   * RESERVE packet was lost (`../load/reconcile.ts`).
   */
  lastPlaceholderId: number;
}

/** Returns an empty table. */
export function createReservationTable(): ReservationTable {
  return {
    ...createLoadCorrection(),
    jobs: new Map(),
    liveJobCount: 0,
    liveCpus: 0,
    dedicatedCpus: 0,
    withMemory: new Set(),
    withGpus: new Set(),
    lockIds: new Set(),
    foreignLocks: [],
    foreignCpus: 0,
    locksReadMs: -Infinity,
    hasStaleLocks: true,
    lastPlaceholderId: 0,
  };
}

/**
 * Adds a reservation. The call is idempotent.
 *
 * @returns False if the dispatcher has reached its limit. A dispatcher may add an entry only while
 *   it has fewer entries than there is room left in the table, so it cannot lock out the others.
 */
export function reserve(
  reservations: ReservationTable,
  reservation: Reservation,
  nowMs: number,
): boolean {
  const { dispatcher, job, cpus } = reservation;
  const entries = reservations.jobs.get(dispatcher) ?? new Map<number, ReservationEntry>();
  if (entries.has(job)) return true;
  if (entries.size >= ENTRIES_MAX - reservations.liveJobCount) return false;

  reservations.jobs.set(dispatcher, entries);
  const entry = { ...reservation, reservedMs: nowMs, startedMs: undefined, isFinished: false };
  entries.set(job, entry);
  reservations.liveJobCount += 1;
  updateCpuTotals(reservations, entry, cpus);
  reservations.startingCpus += cpus;
  if (entry.memoryBytes > 0) reservations.withMemory.add(entry);
  if (reservation.gpus) reservations.withGpus.add(entry);
  if (entry.lockId !== undefined) {
    // The job's lock no longer counts as foreign.
    reservations.lockIds.add(entry.lockId);
    setForeignLocks(reservations, reservations.foreignLocks);
  }
  return true;
}

function updateCpuTotals(reservations: ReservationTable, entry: Allocation, change: number): void {
  reservations.liveCpus = addCpus(reservations.liveCpus, change);
  if (entry.lockId !== undefined) {
    reservations.dedicatedCpus = addCpus(reservations.dedicatedCpus, change);
  }
}

/** Records all resource locks that are held on the node now. */
export function updateLocks(
  reservations: ReservationTable,
  locks: readonly ResourceLock[],
  nowMs: number,
): void {
  setForeignLocks(reservations, locks);
  reservations.locksReadMs = nowMs;
  reservations.hasStaleLocks = false;
}

function setForeignLocks(reservations: ReservationTable, locks: readonly ResourceLock[]): void {
  reservations.foreignLocks = locks.filter(({ id }) => !reservations.lockIds.has(id));
  reservations.foreignCpus = reservations.foreignLocks.reduce((sum, { cpus }) => sum + cpus, 0);
}

/**
 * Marks the locks as stale if it is time to read them again. Call this with each load sample. While
 * foreign jobs are running, every sample reads the locks, because nothing else reports their exit.
 */
export function expireLocks(reservations: ReservationTable, nowMs: number): void {
  const isDue = nowMs - reservations.locksReadMs >= LOCKS_TTL_MS;
  reservations.hasStaleLocks ||= isDue || reservations.foreignLocks.length > 0;
}

/** Marks a reserved job as started. Ignores jobs that are unknown or already started. */
export function markStarted(
  reservations: ReservationTable,
  dispatcher: number,
  job: number,
  nowMs: number,
): void {
  const entry = reservations.jobs.get(dispatcher)?.get(job);
  if (!entry || entry.startedMs !== undefined) return;
  entry.startedMs = nowMs;
  reservations.startingCpus -= entry.cpus;
  queueImpulse(reservations, entry.cpus, nowMs);
}

/**
 * Releases a job's reservation. The job's GPUs stay allocated until the next load sample. Ignores
 * unknown jobs.
 */
export function markFinished(
  reservations: ReservationTable,
  dispatcher: number,
  job: number,
  nowMs: number,
): void {
  const entries = reservations.jobs.get(dispatcher);
  const entry = entries?.get(job);
  if (!entries || !entry) return;
  entries.delete(job);
  if (entries.size === 0) reservations.jobs.delete(dispatcher);
  reservations.liveJobCount -= 1;
  updateCpuTotals(reservations, entry, -entry.cpus);
  reservations.withMemory.delete(entry);
  if (entry.lockId !== undefined) {
    // Only the kernel knows whether the job is really gone.
    reservations.lockIds.delete(entry.lockId);
    reservations.hasStaleLocks = true;
  }
  entry.isFinished = true;
  // A job that never ran left no trace in the measured load.
  if (entry.startedMs === undefined) reservations.startingCpus -= entry.cpus;
  else queueImpulse(reservations, -entry.cpus, nowMs);
}

/**
 * Releases all reservations of a dispatcher that is down, has restarted or has left the cluster.
 * The resource locks of its running jobs then count as foreign.
 */
export function releaseDispatcherReservations(
  reservations: ReservationTable,
  dispatcher: number,
  nowMs: number,
): void {
  for (const job of reservations.jobs.get(dispatcher)?.keys() ?? []) {
    markFinished(reservations, dispatcher, job, nowMs);
  }
}

/** Advances the table to a new load sample, which reflects all earlier starts and finishes. */
export function decayReservations(reservations: ReservationTable, sampledMs: number): void {
  decayImpulses(reservations, sampledMs);
  for (const entry of reservations.withGpus) {
    if (entry.isFinished) reservations.withGpus.delete(entry);
  }
}

/**
 * Returns the memory that new jobs can reserve, which is the lower of two amounts. The first is the
 * free memory, minus what recently started jobs are expected to allocate. The second is the total
 * memory minus all reservations, because a job may run for hours before it allocates the memory
 * that it reserved.
 */
export function availableMemoryBytes(
  { withMemory, foreignLocks, locksReadMs }: ReservationTable,
  { freeBytes, totalBytes }: { readonly freeBytes: number; readonly totalBytes: number },
  nowMs: number,
): number {
  let unmeasuredBytes = 0;
  let reservedBytes = 0;
  const add = (memoryBytes: number, runMs: number): void => {
    unmeasuredBytes += memoryBytes * Math.exp(-Math.max(0, runMs) / MEMORY_TAU_MS);
    reservedBytes += memoryBytes;
  };
  for (const { memoryBytes, startedMs = nowMs } of withMemory) add(memoryBytes, nowMs - startedMs);
  for (const { memoryBytes, heldMs } of foreignLocks) {
    add(memoryBytes, heldMs + nowMs - locksReadMs);
  }
  return Math.max(0, Math.min(freeBytes - unmeasuredBytes, totalBytes - reservedBytes));
}

/** Returns the number of jobs that have a reservation or a resource lock. */
export function countLiveJobs(reservations: ReservationTable): number {
  return reservations.liveJobCount + reservations.foreignLocks.length;
}

/** Returns the CPUs of all reservations and foreign jobs. */
export function countReservedCpus({ liveCpus, foreignCpus }: ReservationTable): number {
  return liveCpus + foreignCpus;
}

/** Returns the CPUs that are dedicated to jobs, including foreign jobs. */
export function countDedicatedCpus({ dedicatedCpus, foreignCpus }: ReservationTable): number {
  return dedicatedCpus + foreignCpus;
}
