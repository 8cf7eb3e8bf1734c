/**
 * The ledger of a node: what is reserved on it, by whom, and how much of that the measured load
 * does not show yet.
 *
 * With `r` an exponential average of time constant tau, a CPU-bound job that started at t_j shows
 * 1 - e^(-(t-t_j)/tau) of itself in r. So
 *
 *     n(t) = r(t) + sum over live jobs   e^(-(t-t_j)/tau)
 *                 - sum over ended jobs (1 - e^(-(e_j-t_j)/tau)) e^(-(t-e_j)/tau)
 *
 * counts each job as exactly 1 from reservation to end: no gap before r shows it, nothing counted
 * twice, nothing left after its end. A sleeping job fades out; a parallel one grows to its real
 * load. Until the job has started, t_j is "now". r is as old as its last sample, so t is the time
 * of that sample, and later starts and ends count in full.
 *
 * Rewritten, these sums are an impulse of +1 at each start and one of -1 at each end, which all
 * fade alike. So one number for each tau covers all jobs that ever ran.
 */
import type { GrantedGpu } from '../gpus.ts';

/** Measured free memory reflects a new job after about this long. */
const MEMORY_TAU_MS = 5000;
const ENTRIES_MAX = 65_536;

/** What a job takes of its node. */
export interface Share {
  readonly cpus: number;
  readonly memoryBytes: number;
  /** The CPUs count as busy until the job ends. */
  readonly isHeld?: true;
}

/** Leaves out all other fields. */
export function shareOf({ cpus, memoryBytes, isHeld }: Share): Share {
  return { cpus, memoryBytes, ...(isHeld && { isHeld }) };
}

export interface Reservation extends Share {
  readonly origin: number;
  readonly job: number;
  readonly gpus?: readonly GrantedGpu[];
}

/** A job that was reserved and has not ended. */
export interface LedgerEntry extends Reservation {
  readonly reservedMs: number;
  memoryBytes: number;
  /** When the job started; undefined before that. */
  startedMs: number | undefined;
  hasEnded: boolean;
}

interface Impulse {
  readonly atMs: number;
  readonly cpus: number;
}

export interface Ledger {
  /** By origin, then by job. */
  readonly jobs: Map<number, Map<number, LedgerEntry>>;
  live: number;
  /** CPUs of the live jobs. */
  liveCpus: number;
  /** Those of them that are held. */
  heldCpus: number;
  /** CPUs of jobs that are reserved but have not started. */
  cpusOnTheWay: number;
  /** Starts (+) and ends (-) since the last sample of the load. */
  recent: Impulse[];
  cpusRecent: number;
  /** Earlier starts and ends, for each of the two averages. */
  readonly faded: readonly [Fading, Fading];
  /** Live jobs that were promised memory. */
  readonly withMemory: Set<LedgerEntry>;
  /** Jobs that have GPUs, or had some when the node was last sampled. */
  readonly withGpus: Set<LedgerEntry>;
  /** Numbers the entries for jobs whose RESERVE was lost. */
  unnamed: number;
}

export function createLedger(tauMs: number, loadavgTauMs: number): Ledger {
  return {
    jobs: new Map(),
    live: 0,
    liveCpus: 0,
    heldCpus: 0,
    cpusOnTheWay: 0,
    recent: [],
    cpusRecent: 0,
    faded: [createFading(tauMs), createFading(loadavgTauMs)],
    withMemory: new Set(),
    withGpus: new Set(),
    unnamed: 0,
  };
}

/**
 * Adds a reservation; repeating one changes nothing. False: the ledger has no room for this origin. Each
 * origin may have as many entries as are still free, so that none can keep the others out.
 */
export function reserve(ledger: Ledger, reservation: Reservation, nowMs: number): boolean {
  const { origin, job, cpus } = reservation;
  const own = ledger.jobs.get(origin) ?? new Map<number, LedgerEntry>();
  if (own.has(job)) return true;
  if (own.size >= ENTRIES_MAX - ledger.live) return false;
  ledger.jobs.set(origin, own);
  const entry = { ...reservation, reservedMs: nowMs, startedMs: undefined, hasEnded: false };
  own.set(job, entry);
  ledger.live += 1;
  ledger.liveCpus += cpus;
  if (entry.isHeld) ledger.heldCpus += Math.ceil(cpus);
  ledger.cpusOnTheWay += cpus;
  promiseMemory(ledger, entry, reservation.memoryBytes);
  if (reservation.gpus) ledger.withGpus.add(entry);
  return true;
}

export function markStarted(ledger: Ledger, origin: number, job: number, nowMs: number): void {
  const entry = ledger.jobs.get(origin)?.get(job);
  if (!entry || entry.startedMs !== undefined) return;
  entry.startedMs = nowMs;
  ledger.cpusOnTheWay -= entry.cpus;
  strike(ledger, entry.cpus, nowMs);
}

export function markEnded(ledger: Ledger, origin: number, job: number, nowMs: number): void {
  const own = ledger.jobs.get(origin);
  const entry = own?.get(job);
  if (!own || !entry) return;
  own.delete(job);
  if (own.size === 0) ledger.jobs.delete(origin);
  ledger.live -= 1;
  ledger.liveCpus -= entry.cpus;
  if (entry.isHeld) ledger.heldCpus -= Math.ceil(entry.cpus);
  ledger.withMemory.delete(entry);
  entry.hasEnded = true;
  // A job that never ran left no trace in the measured load.
  if (entry.startedMs === undefined) ledger.cpusOnTheWay -= entry.cpus;
  else strike(ledger, -entry.cpus, nowMs);
}

/** Ends a job that nobody has tried to start, so its GPUs are free at once. */
export function cancelReservation(
  ledger: Ledger,
  origin: number,
  job: number,
  nowMs: number,
): void {
  const entry = ledger.jobs.get(origin)?.get(job);
  markEnded(ledger, origin, job, nowMs);
  if (entry) ledger.withGpus.delete(entry);
}

export function promiseMemory(ledger: Ledger, entry: LedgerEntry, memoryBytes: number): void {
  entry.memoryBytes = memoryBytes;
  if (memoryBytes > 0) ledger.withMemory.add(entry);
  else ledger.withMemory.delete(entry);
}

/** Ends all jobs of a node that was dropped or has restarted. */
export function endOrigin(ledger: Ledger, origin: number, nowMs: number): void {
  for (const job of ledger.jobs.get(origin)?.keys() ?? []) {
    markEnded(ledger, origin, job, nowMs);
  }
}

/**
 * Call this when the load was sampled: the sample shows earlier starts and ends, so they begin
 * to fade.
 */
export function foldLedger(ledger: Ledger, sampledMs: number): void {
  for (const fading of ledger.faded) {
    advance(fading, sampledMs);
    for (const { atMs, cpus } of ledger.recent) addImpulse(fading, cpus, Math.min(atMs, sampledMs));
  }
  ledger.recent = [];
  ledger.cpusRecent = 0;
  for (const entry of ledger.withGpus) if (entry.hasEnded) ledger.withGpus.delete(entry);
}

/** What to add to the last sample of the load average with time constant `tauMs`. */
export function unseenLoad(ledger: Ledger, tauMs: number): number {
  const fading = ledger.faded.find((each) => each.tauMs === tauMs);
  return (fading?.sum ?? 0) + ledger.cpusRecent + ledger.cpusOnTheWay;
}

/**
 * The memory that is left for further jobs. A job may take what it was promised at once or after hours,
 * so all together are never promised more than there is.
 */
export function spareMemoryBytes(
  { withMemory }: Ledger,
  { freeBytes, totalBytes }: { readonly freeBytes: number; readonly totalBytes: number },
  nowMs: number,
): number {
  let unseenBytes = 0;
  let promisedBytes = 0;
  for (const { memoryBytes, startedMs } of withMemory) {
    const runMs = Math.max(0, nowMs - (startedMs ?? nowMs));
    unseenBytes += memoryBytes * Math.exp(-runMs / MEMORY_TAU_MS);
    promisedBytes += memoryBytes;
  }
  return Math.max(0, Math.min(freeBytes - unseenBytes, totalBytes - promisedBytes));
}

export function countLive(ledger: Ledger): number {
  return ledger.live;
}

function strike(ledger: Ledger, cpus: number, atMs: number): void {
  ledger.recent.push({ atMs, cpus });
  ledger.cpusRecent += cpus;
}

/**
 * A sum of terms that all fade by e^(-t/tau), kept as one number. A new impulse is added to what
 * is left of the earlier ones.
 */
export interface Fading {
  readonly tauMs: number;
  /** The sum at `atMs`. */
  sum: number;
  atMs: number;
}

function createFading(tauMs: number): Fading {
  return { tauMs, sum: 0, atMs: 0 };
}

/** Moves the sum to `toMs`; earlier times change nothing. */
function advance(fading: Fading, toMs: number): void {
  if (toMs <= fading.atMs) return;
  fading.sum *= Math.exp(-(toMs - fading.atMs) / fading.tauMs);
  // Tiny remainders mean no load, and calculating with such small numbers is slow.
  if (Math.abs(fading.sum) < 1e-9) fading.sum = 0;
  fading.atMs = toMs;
}

/** Adds an impulse at `atMs`, which must not be later than the sum's own time. */
function addImpulse(fading: Fading, amount: number, atMs: number): void {
  fading.sum += amount * Math.exp(-(fading.atMs - atMs) / fading.tauMs);
}

/**
 * The run queue is averaged over about a second. The kernel's load average is too slow for placement: one sample shows 8 % of a new job, and a
 * minute 63 % (kernel/sched/loadavg.c). An average with tau = 1 s over samples every 200 ms
 * shows 63 % after a second, and the ledger adds what is still missing.
 */
export const LOAD_TAU_MS = 1000;
/** The time constant of the kernel's one-minute load average. */
export const LOADAVG_TAU_MS = 60_000;

export interface LoadEstimate {
  /** Average number of runnable processes, at `sampledMs`. */
  readonly runnable: number;
  readonly sampledMs: number;
}

/** Adds a sample to the average; the first one is taken as it is. */
export function foldSample(
  estimate: LoadEstimate | undefined,
  runnable: number,
  nowMs: number,
): LoadEstimate {
  if (!estimate) return { runnable, sampledMs: nowMs };
  const share = 1 - Math.exp(-(nowMs - estimate.sampledMs) / LOAD_TAU_MS);
  return {
    runnable: estimate.runnable + share * (runnable - estimate.runnable),
    sampledMs: nowMs,
  };
}
