/** The dispatcher's side of reservations: makes and renews them, and assigns their resource locks. */
import { poolOf } from '../cluster/cluster.ts';
import type { Context, DaemonState } from '../daemon-state.ts';
import { sendPacket } from '../gossip/send.ts';
import { type Allocation, reserve, toAllocation } from '../load/reservation-table.ts';
import { type LockGrant, needsLock } from '../load/resource-locks.ts';
import { LOAD_REPORT_BYTES, readCpus, readTotalBytes } from '../wire/load-report.ts';

/**
 * Reserves resources for a job on the node with the ID `node`: directly if it is the local node,
 * otherwise with a RESERVE packet.
 *
 * @param nonce If not 0, a remote node sends a reply that contains it.
 */
export function requestReservation(
  context: Context,
  node: number,
  job: number,
  request: Allocation,
  nonce = 0,
): void {
  const { state, nowMs } = context;
  const allocation = assignLockId(state, job, request);
  if (node === state.cluster.self.id)
    reserve(state.reservations, { dispatcher: node, job, ...allocation }, nowMs);
  else sendPacket(context, node, { type: 'reserve', nonce, job, ...allocation });
}

/**
 * Resends the reservation of every remote job that has a resource lock. Call this on every tick. A
 * node that has restarted or was partitioned rebuilds its reservations from job digests
 * (`buildDigests`), but a digest does not say what each job holds.
 */
export function renewReservations(context: Context): void {
  const { jobs, cluster } = context.state;
  for (const [job, placed] of jobs) {
    if (placed.lockId === undefined || placed.node === cluster.self.id) continue;
    const started = placed.isStarted && { isStarted: true as const };
    const allocation = { ...toAllocation(placed), ...started };
    sendPacket(context, placed.node, { type: 'reserve', nonce: 0, job, ...allocation });
  }
}

/**
 * Returns a job's allocation, with a lock ID if it needs one. A job that outlived the previous
 * daemon keeps its ID. Each run of each daemon counts from a different pseudorandom base.
 */
export function assignLockId(state: DaemonState, job: number, request: Allocation): Allocation {
  if (request.lockId !== undefined || !needsLock(request)) return toAllocation(request);
  const base = Math.imul(state.cluster.self.id ^ state.epoch, 0x9e3779b1);
  return { ...toAllocation(request), lockId: (base + job) >>> 0 || 1 };
}

/** Returns what the agent must know to have the lock `id` taken on a node. */
export function grantLock(state: DaemonState, nodeIndex: number, id: number): LockGrant {
  return { id, pool: poolOf(state.roster.nodes[nodeIndex]!), ...getCapacity(state, nodeIndex) };
}

/**
 * Returns a node's CPUs and memory. Capacity does not change while a node is down, so this uses the
 * node's last report, however old.
 */
export function getCapacity(
  { measurement, roster, selfIndex, table }: DaemonState,
  nodeIndex: number,
): { readonly totalCpus: number; readonly totalBytes: number } {
  const at = nodeIndex * LOAD_REPORT_BYTES;
  const isSelf = nodeIndex === selfIndex;
  const measuredCpus = isSelf ? measurement.cpus : readCpus(table.reports, at);
  return {
    totalCpus: roster.nodes[nodeIndex]!.cpus ?? measuredCpus,
    totalBytes: isSelf ? measurement.totalBytes : readTotalBytes(table.reports, at),
  };
}
