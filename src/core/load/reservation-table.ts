/**
 * The reservation table of a node: its reservations by dispatcher, and how much of their load the
 * measured average does not reflect yet. A job is live from its reservation until it finishes.
 *
 * Let r be an exponential moving average of the run queue with time constant tau. A CPU-bound job
 * that started at t_j contributes 1 - e^(-(t-t_j)/tau) to r. With e_j as the time at which a job
 * finished,
 *
 *     n(t) = r(t) + sum over live jobs      e^(-(t-t_j)/tau)
 *                 - sum over finished jobs (1 - e^(-(e_j-t_j)/tau)) e^(-(t-e_j)/tau)
 *
 * counts each job as exactly 1 from its reservation until it finishes: there is no gap before r
 * reflects it, no double counting, and no residue afterward. A sleeping job decays to 0, and a
 * parallel job converges to its real load. Until a job starts, t_j is the current time. r is only
 * as fresh as its last sample, so t is the time of that sample, and later starts and finishes count
 * in full.
 *
 * The sums are equivalent to an impulse of +1 at each start and -1 at each finish, all decaying at
 * the same rate. One number per tau therefore covers every job that ever ran.
 */
import type { GrantedGpu } from '../gpus.ts';
import type { ResourceLock } from './resource-locks.ts';

/**
 * Measured free memory is assumed to catch up with a new job's reservation exponentially, with this
 * time constant.
 */
const MEMORY_TAU_MS = 5000;
const ENTRIES_MAX = 65_536;
/** Just under the idle sampling interval, so that locks are read at least once a second. */
const LOCKS_TTL_MS = 950;

/** The CPUs and memory that a job reserves on its node. */
export interface Allocation {
  readonly cpus: number;
  readonly memoryBytes: number;
  /**
   * The CPUs are dedicated to the job (`--cpus`): they count as busy until it finishes, even while
   * it is idle.
   */
  readonly hasDedicatedCpus?: true;
  /** Identifies the job's resource lock, if it needs one. Never 0. */
  readonly lockId?: number;
}

/** Copies the fields of an `Allocation` from a larger object. */
export function toAllocation(source: Allocation): Allocation {
  const { cpus, memoryBytes, hasDedicatedCpus, lockId } = source;
  return {
    cpus,
    memoryBytes,
    ...(hasDedicatedCpus && { hasDedicatedCpus }),
    ...(lockId !== undefined && { lockId }),
  };
}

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
  /** An offer has none until its dispatcher accepts it. */
  lockId?: number;
  /** Undefined until the job starts. */
  startedMs: number | undefined;
  isFinished: boolean;
}

/** A sudden change in the load: positive `cpus` when a job starts, negative when it finishes. */
interface Impulse {
  readonly atMs: number;
  readonly cpus: number;
}

/** The reservations on the local node, with running totals. */
export interface ReservationTable {
  /** By the dispatcher's node ID, then by job ID. */
  readonly jobs: Map<number, Map<number, ReservationEntry>>;
  /** The number of entries in `jobs`. */
  liveJobCount: number;
  /** CPUs reserved by all live jobs. */
  liveCpus: number;
  /** CPUs that are dedicated to jobs, rounded up per job. */
  dedicatedCpus: number;
  /** CPUs reserved by jobs that have not started yet. */
  startingCpus: number;
  /** Starts and finishes since the last load sample. */
  recentImpulses: Impulse[];
  /** The sum of the CPUs in `recentImpulses`. */
  recentCpus: number;
  /**
   * The starts and finishes before the last load sample. One sum decays at the rate of dsh's run
   * queue average, and the other at the rate of the kernel's load average.
   */
  readonly decayingSums: readonly [DecayingSum, DecayingSum];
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
  /** The locks must be read again before the node makes another offer. */
  hasStaleLocks: boolean;
  /**
   * Counts down from 0 to assign IDs to placeholder entries, which represent jobs whose RESERVE
   * packet was lost (`reconcile.ts`).
   */
  lastPlaceholderId: number;
}

/**
 * Returns an empty table. The arguments are the time constants of the two averages that the table
 * corrects: dsh's run queue average and the kernel's load average.
 */
export function createReservationTable(tauMs: number, loadavgTauMs: number): ReservationTable {
  return {
    jobs: new Map(),
    liveJobCount: 0,
    liveCpus: 0,
    dedicatedCpus: 0,
    startingCpus: 0,
    recentImpulses: [],
    recentCpus: 0,
    decayingSums: [createDecayingSum(tauMs), createDecayingSum(loadavgTauMs)],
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
  const existing = entries.get(job);
  if (existing) {
    adoptLock(reservations, existing, reservation.lockId);
    return true;
  }
  if (entries.size >= ENTRIES_MAX - reservations.liveJobCount) return false;
  reservations.jobs.set(dispatcher, entries);
  const entry = { ...reservation, reservedMs: nowMs, startedMs: undefined, isFinished: false };
  entries.set(job, entry);
  reservations.liveJobCount += 1;
  reservations.liveCpus += cpus;
  if (entry.hasDedicatedCpus) reservations.dedicatedCpus += Math.ceil(cpus);
  reservations.startingCpus += cpus;
  if (entry.memoryBytes > 0) reservations.withMemory.add(entry);
  if (reservation.gpus) reservations.withGpus.add(entry);
  adoptLock(reservations, entry, reservation.lockId);
  return true;
}

/** Links an entry to its job's lock, which then no longer counts as foreign. */
function adoptLock(
  reservations: ReservationTable,
  entry: ReservationEntry,
  lockId: number | undefined,
): void {
  if (lockId === undefined || reservations.lockIds.has(lockId)) return;
  entry.lockId = lockId;
  reservations.lockIds.add(lockId);
  setForeignLocks(reservations, reservations.foreignLocks);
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
  reservations.liveCpus -= entry.cpus;
  if (entry.hasDedicatedCpus) reservations.dedicatedCpus -= Math.ceil(entry.cpus);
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

/** Releases the reservation of a job that was never launched, so its GPUs are free immediately. */
export function cancelReservation(
  reservations: ReservationTable,
  dispatcher: number,
  job: number,
  nowMs: number,
): void {
  const entry = reservations.jobs.get(dispatcher)?.get(job);
  markFinished(reservations, dispatcher, job, nowMs);
  if (entry) reservations.withGpus.delete(entry);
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

/**
 * Advances the table to a new load sample. The sample reflects earlier starts and finishes, so
 * their impulses begin to decay.
 */
export function decayReservations(reservations: ReservationTable, sampledMs: number): void {
  for (const decaying of reservations.decayingSums) {
    decayTo(decaying, sampledMs);
    for (const { atMs, cpus } of reservations.recentImpulses)
      addImpulse(decaying, cpus, Math.min(atMs, sampledMs));
  }
  reservations.recentImpulses = [];
  reservations.recentCpus = 0;
  for (const entry of reservations.withGpus)
    if (entry.isFinished) reservations.withGpus.delete(entry);
}

/**
 * Returns the load that a moving average did not yet reflect at its last sample. `tauMs` selects
 * the average by its time constant. The result is negative if the average still counts jobs that
 * have finished.
 */
export function unmeasuredLoad(reservations: ReservationTable, tauMs: number): number {
  const decaying = reservations.decayingSums.find((each) => each.tauMs === tauMs);
  return (decaying?.sum ?? 0) + reservations.recentCpus + reservations.startingCpus;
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
  for (const { memoryBytes, heldMs } of foreignLocks)
    add(memoryBytes, heldMs + nowMs - locksReadMs);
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

function queueImpulse(reservations: ReservationTable, cpus: number, atMs: number): void {
  reservations.recentImpulses.push({ atMs, cpus });
  reservations.recentCpus += cpus;
}

/** A sum of impulses that all decay by e^(-t/tau), stored as a single number. */
export interface DecayingSum {
  readonly tauMs: number;
  /** The value of the sum at `atMs`. */
  sum: number;
  atMs: number;
}

function createDecayingSum(tauMs: number): DecayingSum {
  return { tauMs, sum: 0, atMs: 0 };
}

/** Decays the sum to the time `toMs`. An earlier time has no effect. */
function decayTo(decaying: DecayingSum, toMs: number): void {
  if (toMs <= decaying.atMs) return;
  decaying.sum *= Math.exp(-(toMs - decaying.atMs) / decaying.tauMs);
  // Tiny remainders are meaningless as load, and arithmetic on very small numbers is slow.
  if (Math.abs(decaying.sum) < 1e-9) decaying.sum = 0;
  decaying.atMs = toMs;
}

/** Adds an impulse that occurred at `atMs`, which must not be later than the sum's own time. */
function addImpulse(decaying: DecayingSum, amount: number, atMs: number): void {
  decaying.sum += amount * Math.exp(-(decaying.atMs - atMs) / decaying.tauMs);
}

/**
 * The time constant of dsh's own run queue average.
 *
 * The kernel's load average is too slow for placement: it reflects 8% of a new job after one sample
 * and 63% after a minute (kernel/sched/loadavg.c). With tau = 1 s and a sample every 200 ms, this
 * average reflects 63% after a second, and reservations add the rest.
 */
export const LOAD_TAU_MS = 1000;
/** The time constant of the kernel's one-minute load average. */
export const LOADAVG_TAU_MS = 60_000;

/** An exponential moving average of the run queue. */
export interface LoadEstimate {
  /** The average number of runnable processes at `sampledMs`. */
  readonly runnable: number;
  readonly sampledMs: number;
}

/** Adds a sample to the moving average. The first sample initializes it. */
export function updateLoadEstimate(
  estimate: LoadEstimate | undefined,
  runnable: number,
  nowMs: number,
): LoadEstimate {
  if (!estimate) return { runnable, sampledMs: nowMs };
  const weight = 1 - Math.exp(-(nowMs - estimate.sampledMs) / LOAD_TAU_MS);
  return {
    runnable: estimate.runnable + weight * (runnable - estimate.runnable),
    sampledMs: nowMs,
  };
}
