/**
 * The offers for a request, on the side of its dispatcher. Several nodes may have free GPUs. The one
 * that keeps the fewest gets the job, so that large jobs find enough on the others.
 */
import type { Context, DaemonState } from '../daemon-state.ts';
import type { GrantedGpu } from '../gpus.ts';
import { sendPacket } from '../gossip/send.ts';
import { cancelReservation, shareOf } from '../load/reservation-table.ts';
import { closeOffer } from './node-queue.ts';
import { costOfPart, sizedGpusOf } from './free-resources.ts';
import type { WaitingRequest } from './queue-state.ts';

/** Nodes of a LAN answer within this time of each other. */
const CHOOSE_MS = 2;

export function addOffer(
  request: WaitingRequest,
  node: number,
  gpus: readonly GrantedGpu[],
  nowMs: number,
): void {
  request.offers.set(node, gpus);
  // Any CPU is as good as another.
  const chooseMs = gpus.length === 0 ? nowMs : nowMs + CHOOSE_MS;
  request.chooseMs = Math.min(request.chooseMs, chooseMs);
}

/** The id of the node that keeps the fewest GPUs, or has the best GPU for a part. */
export function findBestOffer(state: DaemonState, { offers }: WaitingRequest): number {
  const spare = (node: number): number => {
    const slot = state.roster.slotOfId.get(node)!;
    const gpus = sizedGpusOf(state, slot);
    const [offered] = offers.get(node)!;
    if (offered?.part) {
      const gpu = gpus.find(({ index }) => index === offered.index);
      return gpu ? costOfPart(gpu) + (slot === state.selfSlot ? offered.part.bytes : 0) : Infinity;
    }
    const free = gpus.filter((gpu) => gpu.state === 'free').length;
    // This node has subtracted its own offer.
    return slot === state.selfSlot ? free : free - offers.get(node)!.length;
  };
  return [...offers.keys()].reduce((best, node) => (spare(node) < spare(best) ? node : best));
}

/** After a change of the cluster: some nodes may be gone. The others will repeat their offers. */
export function forgetOffers({ requests }: DaemonState): void {
  for (const request of requests.values()) {
    request.offers.clear();
    request.chooseMs = Infinity;
  }
}

export function acceptOffer(
  context: Context,
  node: number,
  { job, question }: WaitingRequest,
): void {
  const { state } = context;
  if (node === state.cluster.self.id) closeOffer(state.queue, node, job);
  else {
    sendPacket(context, node, { type: 'reserve', nonce: 0, job, ...shareOf(question.wishes) });
  }
}

export function declineOffer(context: Context, node: number, job: number): void {
  const { state, nowMs } = context;
  if (node === state.cluster.self.id) {
    closeOffer(state.queue, node, job);
    cancelReservation(state.ledger, node, job, nowMs);
  } else sendPacket(context, node, { type: 'ended', job });
}
