/**
 * Repairs a node's reservation table after packet loss. RESERVE, STARTED and RELEASE packets can be
 * lost, so on every tick a dispatcher sends each node a digest (summary) of the jobs that it placed
 * on that node, and the node corrects its table to match.
 */
import {
  type ReservationTable,
  type ReservationEntry,
  markFinished,
  markStarted,
  reserve,
} from '../state/reservation-table.ts';
import type { PlacedJob } from '../state/daemon-state.ts';

/** A summary of one dispatcher's jobs on one node: their count, and a 16-bit hash of their IDs. */
export interface JobDigest {
  readonly liveJobs: number;
  readonly jobsHash: number;
}

/** The digest of a dispatcher that has no jobs on the node. */
export const emptyDigest: JobDigest = { liveJobs: 0, jobsHash: 0 };

/** The multiplier of Fibonacci hashing: a prime near 2^32 divided by the golden ratio. */
export const HASH_MULTIPLIER = 0x9e3779b1;

/**
 * Adds a job ID to a digest's hash. The hash is a sum, so the order of the jobs does not matter.
 */
export function addJobToHash(sum: number, job: number): number {
  return (sum + (Math.imul(job + 1, HASH_MULTIPLIER) >>> 16)) & 0xffff;
}

/**
 * Makes the table match a dispatcher's digest: releases surplus entries, and adds a placeholder
 * entry, with a negative job ID, for each job that is missing. Real entries younger than `graceMs`
 * are never released, because their RESERVE may have overtaken the digest.
 */
export function reconcile(
  reservations: ReservationTable,
  dispatcher: number,
  digest: JobDigest,
  nowMs: number,
  graceMs: number,
): void {
  const entries = reservations.jobs.get(dispatcher);
  // Fast path: neither side knows of any jobs.
  if (digest.liveJobs === 0 && entries === undefined) return;
  const live = [...(entries?.values() ?? [])];
  // Negative IDs are placeholders created from a digest, so they need no grace period.
  const releasable = live.filter(({ job, reservedMs }) => job < 0 || nowMs - reservedMs > graceMs);
  for (const { job } of findStaleEntries(live, releasable, digest)) {
    markFinished(reservations, dispatcher, job, nowMs);
  }

  const remaining = reservations.jobs.get(dispatcher)?.size ?? 0;
  for (let missing = digest.liveJobs - remaining; missing > 0; missing -= 1) {
    const isAdded = addPlaceholder(reservations, dispatcher, nowMs);
    if (!isAdded) break;
  }
}

/** Returns the entries to release because the digest no longer includes them. */
function findStaleEntries(
  live: readonly ReservationEntry[],
  releasable: readonly ReservationEntry[],
  { liveJobs, jobsHash }: JobDigest,
): readonly ReservationEntry[] {
  const surplus = live.length - liveJobs;
  if (surplus === 0) {
    // If the count matches but the hash does not, both a RELEASE and a RESERVE were lost. The wrong
    // entry cannot be identified, so all entries are replaced by placeholders.
    const isConclusive = releasable.length === live.length && live.every(({ job }) => job >= 0);
    return isConclusive && hashOf(live) !== jobsHash ? live : [];
  }
  const finished = surplus === 1 ? findFinishedEntry(live, releasable, jobsHash) : undefined;
  return finished ? [finished] : releasable.slice(0, Math.max(0, surplus));
}

/** Returns the entry whose removal makes the hash match, if there is one. */
function findFinishedEntry(
  live: readonly ReservationEntry[],
  releasable: readonly ReservationEntry[],
  jobsHash: number,
): ReservationEntry | undefined {
  const difference = (hashOf(live) - jobsHash) & 0xffff;
  return releasable.find(({ job }) => addJobToHash(0, job) === difference);
}

function hashOf(entries: readonly ReservationEntry[]): number {
  return entries.reduce((sum, { job }) => addJobToHash(sum, job), 0);
}

/**
 * Adds a placeholder, which stands for an unknown running job with one CPU. Returns false if the
 * dispatcher has reached its entry limit.
 */
function addPlaceholder(
  reservations: ReservationTable,
  dispatcher: number,
  nowMs: number,
): boolean {
  reservations.lastPlaceholderId -= 1;
  const job = reservations.lastPlaceholderId;
  const isReserved = reserve(reservations, { dispatcher, job, cpus: 1, memoryBytes: 0 }, nowMs);
  if (!isReserved) return false;
  markStarted(reservations, dispatcher, job, nowMs);
  return true;
}

/** Returns a digest (count and hash) of this daemon's jobs on each node that has any, by node ID. */
export function buildDigests(jobs: ReadonlyMap<number, PlacedJob>): Map<number, JobDigest> {
  const digests = new Map<number, JobDigest>();
  for (const [job, { node }] of jobs) {
    const before = digests.get(node) ?? emptyDigest;
    digests.set(node, {
      liveJobs: before.liveJobs + 1,
      jobsHash: addJobToHash(before.jobsHash, job),
    });
  }
  return digests;
}
