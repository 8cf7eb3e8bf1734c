/**
 * The dispatcher's handling of offers. If several nodes offer GPUs, the job goes to the node that
 * would have the fewest free GPUs left (best fit), so that large jobs find enough GPUs on the other
 * nodes.
 */
import type { Context, DaemonState } from '../daemon-state.ts';
import type { GrantedGpu } from '../gpus.ts';
import { linkDelayMs } from '../gossip/round-trips.ts';
import { sendPacket } from '../gossip/send.ts';
import { requestReservation } from '../jobs/reservations.ts';
import { cancelReservation } from '../load/reservation-table.ts';
import { removeOffer } from './node-queue.ts';
import { gpuShareCost, listNodeGpus } from './free-resources.ts';
import type { PendingJob } from './queue-state.ts';

/**
 * How long to collect competing offers. Nodes on a LAN respond within this time of each other. Distant
 * nodes do not, so the delay of the offering node's link is added.
 */
const OFFER_WINDOW_MS = 2;

/** Records a node's offer for a pending job, and schedules the choice among its offers. */
export function addOffer(
  { state, nowMs }: Context,
  pending: PendingJob,
  node: number,
  gpus: readonly GrantedGpu[],
): void {
  pending.offers.set(node, gpus);
  const delayMs = node === state.cluster.self.id ? 0 : linkDelayMs(state.roundTrips, node, nowMs);
  // All CPUs are equivalent, so there is no better offer to wait for.
  const chooseAtMs = gpus.length === 0 ? nowMs : nowMs + OFFER_WINDOW_MS + delayMs;
  pending.chooseAtMs = Math.min(pending.chooseAtMs, chooseAtMs);
}

/**
 * Returns the ID of the node that made the best offer. For whole GPUs, that is the node that would
 * have the fewest free GPUs left. For a fractional GPU, it is the node whose offered GPU has the
 * lowest `gpuShareCost`.
 */
export function findBestOffer(state: DaemonState, { offers }: PendingJob): number {
  const offerCost = (node: number): number => {
    const nodeIndex = state.roster.indexById.get(node)!;
    const gpus = listNodeGpus(state, nodeIndex);
    const [offered] = offers.get(node)!;
    if (offered?.share) {
      const gpu = gpus.find(({ index }) => index === offered.index);
      return gpu
        ? gpuShareCost(gpu) + (nodeIndex === state.selfIndex ? offered.share.bytes : 0)
        : Infinity;
    }
    const free = gpus.filter((gpu) => gpu.state === 'free').length;
    // The local GPU list already reflects the local offer.
    return nodeIndex === state.selfIndex ? free : free - offers.get(node)!.length;
  };
  return [...offers.keys()].reduce((best, node) =>
    offerCost(node) < offerCost(best) ? node : best,
  );
}

/**
 * Discards all offers after the cluster's list of nodes has changed, because some of the offering
 * nodes may be gone. The remaining nodes will repeat their offers.
 */
export function clearOffers({ pendingJobs }: DaemonState): void {
  for (const pending of pendingJobs.values()) {
    pending.offers.clear();
    pending.chooseAtMs = Infinity;
  }
}

/** Accepts a node's offer, so that its reservation no longer expires. */
export function acceptOffer(context: Context, node: number, { job, request }: PendingJob): void {
  const { state } = context;
  if (node === state.cluster.self.id) removeOffer(state.queue, node, job);
  requestReservation(context, node, job, request.constraints);
}

/** Declines a node's offer, which releases its reservation. */
export function declineOffer(context: Context, node: number, job: number): void {
  const { state, nowMs } = context;
  if (node === state.cluster.self.id) {
    removeOffer(state.queue, node, job);
    cancelReservation(state.reservations, node, job, nowMs);
  } else sendPacket(context, node, { type: 'release', job });
}
