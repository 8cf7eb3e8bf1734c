/**
 * Summarizes _foreign jobs_ by owner, for display. A job is foreign if it holds a resource lock on
 * a node that has no reservation for it (`../state/resource-locks.ts`).
 */
import type { DaemonState } from '../state/daemon-state.ts';
import { addCpus } from '../wire/constraints.ts';
import { formatCount, formatSize } from '../text/quantity.ts';
import { HAS_FOREIGN_JOBS, LOAD_REPORT_BYTES, readFlags } from '../wire/load-report.ts';
import type { ForeignJobs } from '../wire/node-status.ts';
import type { ResourceLock } from '../state/resource-locks.ts';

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
