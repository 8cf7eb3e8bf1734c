/**
 * Drives the daemon's two roles in queueing. As a node, it has a queue of requests for its
 * resources (`../admission/node-queue.ts`). As a dispatcher, it has the pending jobs that its own clients
 * submitted (`pending-jobs.ts`).
 */
import type { Context } from '../state/daemon-state.ts';
import { sendGpus } from '../gossip/dissemination.ts';
import { hasGpus } from '../load/free-resources.ts';
import { sendPacket } from '../gossip/send.ts';
import { advanceSequence, localReport } from '../load/local-load.ts';
import { encodeLoadReport } from '../wire/load-report.ts';
import { encodeOffer } from '../wire/queue-packets.ts';
import { sendPendingRequests } from './announcements.ts';
import { lendParentCpus } from './nested-jobs.ts';
import { expireQueue, makeOffers } from '../admission/node-queue.ts';
import { placeNextJob, receiveOffer } from './offers.ts';
import { expirePendingJobs } from './pending-jobs.ts';

/** Makes and accepts offers, and handles timeouts. Call this after every event that the daemon handles. */
export function runScheduler(context: Context): void {
  expireQueue(context);
  const { headStart } = context.state;
  if (headStart && context.nowMs >= headStart.untilMs) sendPendingRequests(context);
  lendParentCpus(context);
  placeOfferedJobs(context);
  expirePendingJobs(context);
}

function placeOfferedJobs(context: Context): void {
  // Each placement changes what the local node can offer to the next job.
  for (;;) {
    const hasNewOffers = sendOffers(context);
    if (hasNewOffers) continue;
    const hasQueueChanged = placeNextJob(context);
    if (!hasQueueChanged) return;
  }
}

/** Makes and sends the local node's new offers, and returns whether there were any. */
function sendOffers(context: Context): boolean {
  const { state } = context;
  const offers = makeOffers(context);
  for (const { dispatcher, job, gpus } of offers) {
    if (dispatcher === state.cluster.self.id) {
      receiveOffer(context, state.selfIndex, job, gpus);
      continue;
    }
    const nodeIndex = state.roster.indexById.get(dispatcher)!;
    // A job without GPUs must know which ones to avoid.
    if (gpus.length === 0 && hasGpus(state, state.selfIndex)) sendGpus(context, [nodeIndex]);
    // Job IDs may start over when a daemon restarts, so the offer also carries the dispatcher's epoch.
    const epoch = state.replayState.epochs[nodeIndex]!;
    advanceSequence(context);
    const report = encodeLoadReport(localReport(state, context.nowMs));
    sendPacket(context, dispatcher, {
      type: 'offer',
      encoded: encodeOffer({ epoch, job, report, gpus }),
    });
  }
  return offers.length > 0;
}
