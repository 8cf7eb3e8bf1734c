/**
 * Corrects the ledger by what a dispatcher states about its jobs here. RESERVE, STARTED and
 * ENDED can be lost; the statement in each tick corrects that.
 */
import {
  type Ledger,
  type LedgerEntry,
  markEnded,
  markStarted,
  promiseMemory,
  reserve,
} from './reservation-table.ts';

/** How many jobs, a 16-bit sum that identifies them, and the memory that they were promised. */
export interface Statement {
  readonly liveJobs: number;
  readonly jobsHash: number;
  readonly memoryBytes: number;
}

export const noJobs: Statement = { liveJobs: 0, jobsHash: 0, memoryBytes: 0 };

/** Adds a job to the sum; the order of the jobs does not matter. */
export function hashJob(sum: number, job: number): number {
  return (sum + (Math.imul(job + 1, 0x9e3779b1) >>> 16)) & 0xffff;
}

/**
 * Adjusts the jobs of `origin` to the stated ones. Entries younger than `graceMs` are kept: their RESERVE may have
 * overtaken the statement.
 */
export function reconcile(
  ledger: Ledger,
  origin: number,
  statement: Statement,
  nowMs: number,
  graceMs: number,
): void {
  const known = ledger.jobs.get(origin);
  // The most common case: no jobs stated and none known.
  if (statement.liveJobs === 0 && known === undefined) return;
  const live = [...(known?.values() ?? [])];
  // Entries with negative numbers came from a statement, so no RESERVE of theirs is on its way.
  const settled = live.filter(({ job, reservedMs }) => job < 0 || nowMs - reservedMs > graceMs);
  for (const { job } of findUnstated(live, settled, statement)) {
    markEnded(ledger, origin, job, nowMs);
  }
  const left = ledger.jobs.get(origin)?.size ?? 0;
  for (let missing = statement.liveJobs - left; missing > 0; missing -= 1) {
    if (!addUnnamed(ledger, origin, nowMs)) break;
  }
  keepMemory(ledger, origin, statement.memoryBytes);
}

/** The entries to end, because the dispatcher does not state these jobs any more. */
function findUnstated(
  live: readonly LedgerEntry[],
  settled: readonly LedgerEntry[],
  { liveJobs, jobsHash }: Statement,
): readonly LedgerEntry[] {
  const surplus = live.length - liveJobs;
  if (surplus === 0) {
    // With the right number but another hash, both an ENDED and a RESERVE were lost. Nobody can tell which
    // job is wrong, so all are replaced by unnamed ones.
    const isSure = settled.length === live.length && live.every(({ job }) => job >= 0);
    return isSure && hashOf(live) !== jobsHash ? live : [];
  }
  const ended = surplus === 1 ? findEnded(live, settled, jobsHash) : undefined;
  return ended ? [ended] : settled.slice(0, Math.max(0, surplus));
}

/** One of the unnamed jobs gets the memory that no named one has: after a restart, that is all of it. */
function keepMemory(ledger: Ledger, origin: number, memoryBytes: number): void {
  let unnamed: LedgerEntry | undefined;
  let keptBytes = 0;
  for (const entry of ledger.jobs.get(origin)?.values() ?? []) {
    if (entry.job < 0 && !unnamed) unnamed = entry;
    else keptBytes += entry.memoryBytes;
  }
  if (unnamed) promiseMemory(ledger, unnamed, Math.max(0, memoryBytes - keptBytes));
}

/** The only entry without which the hash is right. */
function findEnded(
  live: readonly LedgerEntry[],
  settled: readonly LedgerEntry[],
  jobsHash: number,
): LedgerEntry | undefined {
  const tooMuch = (hashOf(live) - jobsHash) & 0xffff;
  return settled.find(({ job }) => hashJob(0, job) === tooMuch);
}

function hashOf(entries: readonly LedgerEntry[]): number {
  return entries.reduce((sum, { job }) => hashJob(sum, job), 0);
}

/** False: there is no room for more. */
function addUnnamed(ledger: Ledger, origin: number, nowMs: number): boolean {
  ledger.unnamed -= 1;
  const job = ledger.unnamed;
  if (!reserve(ledger, { origin, job, cpus: 1, memoryBytes: 0 }, nowMs)) return false;
  markStarted(ledger, origin, job, nowMs);
  return true;
}
