/**
 * Summarizes _foreign jobs_ by owner, for display. A job is foreign if it holds a resource lock on
 * a node that has no reservation for it (`resource-locks.ts`).
 */
import * as v from 'valibot';
import type { DaemonState } from '../daemon-state.ts';
import { type Infer, nonNegative, unsigned } from '../schema.ts';
import { addCpus } from '../wire/constraints.ts';
import { formatCount, formatSize } from '../text/quantity.ts';
import { HAS_FOREIGN_JOBS, LOAD_REPORT_BYTES, readFlags } from '../wire/load-report.ts';
import type { ResourceLock } from './resource-locks.ts';

/** The totals of one user's foreign jobs on one node. */
export type ForeignJobs = Infer<typeof foreignJobsSchema>;

/** The JSON representation of `ForeignJobs`. */
export const foreignJobsSchema = v.pipe(
  v.object({
    uid: v.pipe(unsigned, v.description('User ID on that node.')),
    user: v.string(),
    jobs: unsigned,
    cpus: v.pipe(nonNegative, v.description('Dedicated CPUs.')),
    memoryBytes: v.pipe(nonNegative, v.description('Reserved memory.')),
  }),
  v.description("What one user's jobs from another cluster or an unreachable caller hold."),
  v.metadata({ ref: 'ForeignJobs' }),
);

/** Returns a node's foreign jobs, as last reported. The largest holder comes first. */
export function listForeignJobs(state: DaemonState, nodeIndex: number): readonly ForeignJobs[] {
  if (nodeIndex === state.selfIndex) return sumByOwner(state.reservations.foreignLocks);
  const flags = readFlags(state.table.reports, nodeIndex * LOAD_REPORT_BYTES);
  if (state.table.known[nodeIndex] === 0 || (flags & HAS_FOREIGN_JOBS) === 0) return [];
  return state.foreignJobs.get(state.roster.nodes[nodeIndex]!.id) ?? [];
}

function sumByOwner(locks: readonly ResourceLock[]): ForeignJobs[] {
  const totals = new Map<number, ForeignJobs>();
  for (const { uid, user, cpus, memoryBytes } of locks) {
    const before = totals.get(uid) ?? { jobs: 0, cpus: 0, memoryBytes: 0 };
    totals.set(uid, {
      uid,
      user,
      jobs: before.jobs + 1,
      cpus: addCpus(before.cpus, cpus),
      memoryBytes: before.memoryBytes + memoryBytes,
    });
  }
  return [...totals.values()].toSorted(
    (a, b) => b.cpus - a.cpus || b.memoryBytes - a.memoryBytes || a.uid - b.uid,
  );
}

/**
 * Describes foreign jobs, as in `anna holds 2 CPUs and 7GiB on h2 for 1 job from another cluster or
 * an unreachable caller`.
 */
export function describeForeignJobs(
  node: string,
  { user, jobs, cpus, memoryBytes }: ForeignJobs,
): string {
  const resources = [
    ...(cpus > 0 ? [formatCount(cpus, 'CPU')] : []),
    ...(memoryBytes > 0 || cpus === 0 ? [formatSize(memoryBytes)] : []),
  ].join(' and ');
  const origin = 'from another cluster or an unreachable caller';
  return `${user} holds ${resources} on ${node} for ${formatCount(jobs, 'job')} ${origin}`;
}
