/** The dispatcher's side of reservations: makes and renews them, and assigns their resource locks. */
import { poolOf } from '../cluster/cluster.ts';
import type { Context, DaemonState } from '../state/daemon-state.ts';
import { sendPacket } from '../gossip/send.ts';
import { TICK_MS } from '../state/report-table.ts';
import { getCapacity } from '../load/free-resources.ts';
import { HASH_MULTIPLIER } from '../load/reconcile.ts';
import { admitJob } from '../admission/node-queue.ts';
import type { JobConstraints } from '../wire/constraints.ts';
import { type Allocation, toAllocation, type LockGrant } from '../wire/allocation.ts';

type ReservationRequest = Allocation & Pick<JobConstraints, 'wait'>;

/**
 * Reserves resources for a job on the node with the ID `node`: directly if it is the local node,
 * otherwise with a RESERVE packet.
 *
 * @param nonce If not 0, a remote node sends a reply that contains it. Until then, the job counts
 *   as a `VirtualLoad`.
 */
export function requestReservation(
  context: Context,
  node: number,
  job: number,
  request: ReservationRequest,
  nonce = 0,
): void {
  const { state, nowMs } = context;
  const allocation = assignLockId(state, job, request);
  if (node === state.cluster.self.id) {
    admitJob(context, { dispatcher: node, job, ...allocation });
    return;
  }
  sendPacket(context, node, { type: 'reserve', nonce, job, ...allocation });
  if (nonce !== 0) state.virtualLoads.set(nonce, { node, ...allocation, untilMs: nowMs + TICK_MS });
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
    sendPacket(context, placed.node, {
      type: 'reserve',
      nonce: 0,
      job,
      ...toAllocation(placed),
      ...(placed.isStarted && { isStarted: true }),
    });
  }
}

/**
 * Returns a job's allocation, with a lock ID if it was queued. A job that outlived the previous
 * daemon keeps its ID. Each run of each daemon counts from a different pseudorandom base.
 */
export function assignLockId(
  state: DaemonState,
  job: number,
  request: ReservationRequest,
): Allocation {
  const allocation = toAllocation(request);
  if (allocation.lockId !== undefined || !request.wait) return allocation;
  const base = Math.imul(state.cluster.self.id ^ state.epoch, HASH_MULTIPLIER);
  return { ...allocation, lockId: (base + job) >>> 0 || 1 };
}

/** Returns what the agent must know to have the lock `id` taken on a node. */
export function grantLock(
  state: DaemonState,
  nodeIndex: number,
  id: number,
  { wait }: JobConstraints,
): LockGrant {
  const { totalCpus, totalBytes } = getCapacity(state, nodeIndex);
  return {
    id,
    pool: poolOf(state.roster.nodes[nodeIndex]!),
    totalCpus: wait?.skipsCpuWait ? 0 : totalCpus,
    totalBytes,
  };
}
