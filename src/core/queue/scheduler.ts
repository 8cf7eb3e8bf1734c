/** Brings the queue of this node and the requests of its clients together, in each step. */
import type { Context, DaemonState } from '../daemon-state.ts';
import { sendPacket } from '../gossip/send.ts';
import { encodeGrant } from '../wire/queue-packets.ts';
import { expireQueue, makeOffers, nextQueueDeadline } from './node-queue.ts';
import {
  beginRequest,
  chooseOffers,
  expireRequests,
  nextRequestDeadline,
  receiveOffer,
} from './pending-jobs.ts';

export function serveWaiting(context: Context): void {
  const { state } = context;
  for (const question of state.full.splice(0)) beginRequest(context, question);
  chooseOffers(context);
  expireRequests(context);
  expireQueue(context);
  // A request of this node that is served makes room for the next one in the list of its queue.
  for (let offers = makeOffers(context); offers.length > 0; offers = makeOffers(context)) {
    for (const { origin, job, gpus } of offers) {
      if (origin === state.cluster.self.id) receiveOffer(context, state.selfSlot, job, gpus);
      else {
        const epoch = state.freshness.epochs[state.roster.slotOfId.get(origin)!]!;
        sendPacket(context, origin, { type: 'offer', list: encodeGrant({ epoch, job, gpus }) });
      }
    }
  }
}

export function nextWaitingDeadline({ queue, requests }: DaemonState): number {
  return Math.min(nextQueueDeadline(queue), nextRequestDeadline(requests));
}
