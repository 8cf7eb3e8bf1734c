/**
 * Drives the daemon's two roles in queueing. As a node, it has a queue of requests for its
 * resources (`node-queue.ts`). As a dispatcher, it has the pending jobs that its own clients
 * submitted (`pending-jobs.ts`).
 */
import type { Context } from '../daemon-state.ts';
import { sendPacket } from '../gossip/send.ts';
import { encodeOffer } from '../wire/queue-packets.ts';
import { expireQueue, makeOffers } from './node-queue.ts';
import { enqueueJob, chooseOffers, expirePendingJobs, receiveOffer } from './pending-jobs.ts';

/**
 * Queues the jobs that found no free CPU, handles timeouts, and makes and accepts offers. Call this
 * after every event that the daemon handles.
 */
export function runScheduler(context: Context): void {
  const { state } = context;
  for (const request of state.requestsToEnqueue.splice(0)) enqueueJob(context, request);
  chooseOffers(context);
  expirePendingJobs(context);
  expireQueue(context);
  // The local queue holds only the oldest jobs of each dispatcher. Placing a local job makes room
  // in that queue for another job, so repeat until there are no new offers.
  for (let offers = makeOffers(context); offers.length > 0; offers = makeOffers(context)) {
    for (const { dispatcher, job, gpus } of offers) {
      if (dispatcher === state.cluster.self.id) receiveOffer(context, state.selfIndex, job, gpus);
      else {
        // Job IDs may start over when a daemon restarts, so the offer also carries the dispatcher's
        // epoch.
        const epoch = state.replayState.epochs[state.roster.indexById.get(dispatcher)!]!;
        sendPacket(context, dispatcher, {
          type: 'offer',
          encoded: encodeOffer({ epoch, job, gpus }),
        });
      }
    }
  }
}
