/**
 * A node's queue of the pending jobs that are waiting for its resources. Each entry is a _pending
 * request_: a job's resource request, as announced by the job's dispatcher.
 *
 * The node offers free resources in fair-share order (`fair-share.ts`), and sets them aside
 * briefly. The job's dispatcher accepts with a RESERVE packet, or declines with RELEASE if another
 * node is better. An open offer does not count as load, because that would distort this comparison.
 */
import type { Context, DaemonState } from '../state/daemon-state.ts';
import { linkDelayMs } from '../state/round-trips.ts';
import { type Reservation, reserve } from '../state/reservation-table.ts';
import { localReport } from '../load/local-load.ts';
import { isLarge, type PendingRequest } from '../wire/resource-request.ts';
import type { Offer, Queue, QueueEntry } from '../state/queue-state.ts';
import { countGpus } from './accounts.ts';
import { markOvertaken, takeTurns, type Turn } from './fair-share.ts';
import {
  closeSharedGpus,
  type FreeResources,
  tryFit,
  getFreeResources,
  subtractRequest,
} from '../load/free-resources.ts';

/**
 * How long a dispatcher has to accept or decline an offer. That takes under 1 ms on a LAN, but a
 * busy dispatcher may need longer. A distant one gets the delay of its link twice in addition: for
 * the round trip, and for collecting other offers (`../queue/offers.ts`).
 */
const OFFER_TIMEOUT_MS = 1000;
/**
 * How long a dispatcher that lets an offer expire is _demoted_: its jobs go to the back of the
 * queue.
 */
const DEMOTION_MS = 5000;
/**
 * How long a node makes no offers if jobs were pending when it restarted, so that all dispatchers
 * can first resend their pending requests.
 */
const RECOVERY_MS = 3000;
/** How long a pending request lasts unless its dispatcher sends it again: five ticks. */
const PENDING_REQUEST_TTL_MS = 7500;
/**
 * How long a job must be pending before it _closes_ every suitable shared GPU to the fractional
 * jobs (jobs that use --gpu-mem) that are behind it in the queue. A pending job normally closes
 * only one shared GPU, which then accepts no new fractional jobs. But a job that is already on that
 * GPU may run for days.
 */
const STARVATION_MS = 3_600_000;

/** Replaces all queue entries of a dispatcher with the given pending requests. */
export function receivePendingRequests(
  { state, nowMs }: Context,
  dispatcher: number,
  pendingRequests: readonly PendingRequest[],
): void {
  const { queue } = state;
  if (pendingRequests.length > 0) state.lastRequestMs = nowMs;
  const others = queue.entries.filter((entry) => entry.dispatcher !== dispatcher);
  const own = queue.entries.filter((entry) => entry.dispatcher === dispatcher);
  const previous = new Map(own.map((entry) => [entry.job, entry]));
  const refreshed = pendingRequests.map((pendingRequest) => ({
    dispatcher,
    submittedMs: nowMs - pendingRequest.waitedMs,
    sinceMs: previous.get(pendingRequest.job)?.sinceMs ?? nowMs,
    overtakenMs: previous.get(pendingRequest.job)?.overtakenMs,
    refreshedMs: nowMs,
    ...pendingRequest,
  }));
  queue.entries = [...others, ...refreshed].toSorted(byAge);
}

/**
 * Sets free resources aside for the jobs at the front of the queue, and returns the offers to send. A
 * job that does not fit is skipped. If the dispatcher has asked this node to set resources aside
 * for the skipped job (`hasClaim`), later jobs cannot take the resources that the skipped job
 * needs.
 */
export function makeOffers({ state, nowMs }: Context): readonly Offer[] {
  const { queue, reservations } = state;
  if (queue.entries.length === 0 || isRecovering(state, nowMs)) return [];
  if (reservations.hasStaleLocks) return [];
  const { hasMemoryPressure, draining } = localReport(state, nowMs);
  if (hasMemoryPressure || state.draining) return [];

  const free = getFreeResources(state, nowMs);
  const newOffers: Offer[] = [];
  for (const turn of listByPriority(queue, nowMs)) {
    const { dispatcher, job, resources } = turn.entry;
    const offered =
      findOffer(queue, dispatcher, job) ?? reservations.jobs.get(dispatcher)?.get(job);
    if (offered) {
      turn.account.held += countGpus(offered.gpus) || resources.cpus;
      continue;
    }
    // A node that its user has drained still runs locally submitted jobs (see `canServe`).
    if (draining && dispatcher !== state.cluster.self.id) continue;

    const gpus = allotResources(free, turn, nowMs);
    if (!gpus) continue;
    const delayMs = linkDelayMs(state.roundTrips, dispatcher, nowMs);
    const untilMs = nowMs + OFFER_TIMEOUT_MS + 2 * delayMs;
    newOffers.push({ dispatcher, job, resources, gpus, untilMs });
  }

  if (newOffers.length > 0) queue.offers = [...queue.offers, ...newOffers];
  return newOffers;
}

/**
 * Takes what an entry gets in its turn out of `free`, and charges the entry's account. Returns the
 * GPUs to offer, or undefined if the entry does not fit yet.
 */
function allotResources(free: FreeResources, turn: Turn, nowMs: number): Offer['gpus'] | undefined {
  const { resources, hasClaim, sinceMs } = turn.entry;
  const gpus = tryFit(free, resources);
  if (gpus) markOvertaken(turn, free, nowMs);

  // A job of one CPU has no claim, but a stream of fractional ones must not starve it either.
  if (gpus || hasClaim || (resources.gpus === 0 && !isLarge(resources))) {
    subtractRequest(free, resources, gpus);
    turn.account.held += countGpus(gpus) || resources.gpus || resources.cpus;
  }
  if (!gpus && resources.gpus > 0 && nowMs - sinceMs > STARVATION_MS) {
    closeSharedGpus(free, resources, Infinity);
  }
  return gpus;
}

/** Returns whether the daemon has just restarted, and still expects requests that were pending before. */
function isRecovering({ queue, startedMs }: DaemonState, nowMs: number): boolean {
  return (
    nowMs < startedMs + RECOVERY_MS &&
    queue.entries.some(({ submittedMs }) => submittedMs < startedMs)
  );
}

/** Adds a reservation on the local node. If the job has an offer, the reservation takes its place. */
export function admitJob({ state, nowMs }: Context, reservation: Reservation): void {
  const offer = removeOffer(state.queue, reservation.dispatcher, reservation.job);
  const gpus = offer?.gpus ?? [];
  reserve(state.reservations, { ...reservation, ...(gpus.length > 0 && { gpus }) }, nowMs);
}

/**
 * Removes an offer that its dispatcher has accepted or declined, and lifts any demotion of that
 * dispatcher. Returns the offer, if it was still open.
 */
export function removeOffer(queue: Queue, dispatcher: number, job: number): Offer | undefined {
  const offer = findOffer(queue, dispatcher, job);
  queue.demotedUntilMs.delete(dispatcher);
  queue.offers = queue.offers.filter((each) => each !== offer);
  return offer;
}

function findOffer({ offers }: Queue, dispatcher: number, job: number): Offer | undefined {
  return offers.find((offer) => offer.dispatcher === dispatcher && offer.job === job);
}

/** Removes the entries and offers of a dispatcher that has restarted or left the cluster. */
export function removeDispatcherFromQueue(queue: Queue, dispatcher: number): void {
  const isOther = (each: QueueEntry | Offer): boolean => each.dispatcher !== dispatcher;
  queue.entries = queue.entries.filter(isOther);
  queue.offers = queue.offers.filter(isOther);
  queue.demotedUntilMs.delete(dispatcher);
}

/**
 * Withdraws expired offers, lifts expired demotions, and removes pending
 * requests that were not refreshed.
 */
export function expireQueue({ state, nowMs }: Context): void {
  const { queue } = state;
  const isOpen = ({ untilMs }: Offer): boolean => untilMs > nowMs;
  if (!queue.offers.every(isOpen)) {
    for (const offer of queue.offers) {
      if (!isOpen(offer)) queue.demotedUntilMs.set(offer.dispatcher, nowMs + DEMOTION_MS);
    }
    queue.offers = queue.offers.filter(isOpen);
  }

  for (const [dispatcher, untilMs] of queue.demotedUntilMs) {
    if (untilMs <= nowMs) queue.demotedUntilMs.delete(dispatcher);
  }

  const isFresh = ({ refreshedMs }: QueueEntry): boolean =>
    refreshedMs > nowMs - PENDING_REQUEST_TTL_MS;
  if (!queue.entries.every(isFresh)) queue.entries = queue.entries.filter(isFresh);
}

function* listByPriority({ entries, demotedUntilMs }: Queue, nowMs: number): Generator<Turn> {
  const isDemoted = ({ dispatcher }: QueueEntry): boolean => demotedUntilMs.has(dispatcher);
  const responsive = entries.filter((entry) => !isDemoted(entry));
  // A job that borrows CPUs uses its parent's turn. It must not queue behind jobs that wait for that parent.
  const isBorrower = ({ resources }: QueueEntry): boolean =>
    resources.skipsCpuWait === true && resources.gpus === 0;
  yield* takeTurns(responsive.filter(isBorrower), nowMs);
  yield* takeTurns(
    responsive.filter((entry) => !isBorrower(entry)),
    nowMs,
  );
  yield* takeTurns(entries.filter(isDemoted), nowMs);
}

function byAge(a: QueueEntry, b: QueueEntry): number {
  return a.submittedMs - b.submittedMs || a.dispatcher - b.dispatcher || a.job - b.job;
}
