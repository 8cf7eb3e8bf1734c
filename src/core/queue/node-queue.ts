/**
 * The queue of a node: who waits for something that it has. What becomes free is offered to the request
 * that has waited longest, and reserved for a moment. The dispatcher accepts by RESERVE, or declines by
 * ENDED if the job got another node first.
 */
import type { Context } from '../daemon-state.ts';
import { cancelReservation, reserve, shareOf } from '../load/reservation-table.ts';
import { ownRecord } from '../load/local-load.ts';
import type { Ticket } from './resource-request.ts';
import type { Offer, Queue, Waiter } from './queue-state.ts';
import { closeShared, fit, roomOf, subtract } from './free-resources.ts';

/** An answer takes less than 1 ms on a LAN; a busy dispatcher may need longer. */
const OFFER_MS = 1000;
/** If a dispatcher leaves an offer unanswered, others come before it for so long. */
const LAST_MS = 5000;
/** A restarted node waits for so long, until it knows the old requests again. */
const RECALL_MS = 3000;
/** Requests that their dispatcher does not name any more are forgotten after five ticks. */
const NAMED_MS = 7500;
/** The GPU that is kept for a request may have a job that runs for days. So after this time no part overtakes it anywhere. */
const OVERDUE_MS = 3_600_000;

/** These are all the requests of this dispatcher that the node needs to know. */
export function receiveTickets(
  { state, nowMs }: Context,
  origin: number,
  tickets: readonly Ticket[],
): void {
  const { queue } = state;
  if (tickets.length > 0) state.lastAskedMs = nowMs;
  const others = queue.waiters.filter((waiter) => waiter.origin !== origin);
  const own = tickets.map((ticket) => ({
    ...ticket,
    origin,
    sinceMs: nowMs - ticket.waitedMs,
    namedMs: nowMs,
  }));
  queue.waiters = [...others, ...own].toSorted(byAge);
}

/** Reserves what is free for those who are next, and returns the offers for them. */
export function makeOffers({ state, nowMs }: Context): readonly Offer[] {
  const { queue, ledger, startedMs } = state;
  if (queue.waiters.length === 0 || nowMs < startedMs + RECALL_MS) return [];
  const { pressed, draining } = ownRecord(state, nowMs);
  if (pressed || state.draining) return [];
  const room = roomOf(state, nowMs);
  const made: Offer[] = [];
  for (const { origin, job, need, isClaim, sinceMs } of listByTurn(queue)) {
    if (ledger.jobs.get(origin)?.has(job)) continue;
    if (draining && origin !== state.cluster.self.id) continue;
    const gpus = fit(room, need);
    if (gpus) {
      const reservation = { origin, job, ...shareOf(need), ...(gpus.length > 0 && { gpus }) };
      // Without a reservation, the same offer would be made again and again.
      if (!reserve(ledger, reservation, nowMs)) continue;
      made.push({ origin, job, gpus, untilMs: nowMs + OFFER_MS });
    }
    if (gpus || isClaim) subtract(room, need, gpus);
    if (!gpus && need.gpus > 0 && nowMs - sinceMs > OVERDUE_MS) closeShared(room, need, Infinity);
  }
  if (made.length > 0) queue.offers = [...queue.offers, ...made];
  return made;
}

/** The dispatcher has answered: the job comes to this node, or not. False: there was no such offer. */
export function closeOffer(queue: Queue, origin: number, job: number): boolean {
  queue.unanswered.delete(origin);
  const left = queue.offers.filter((offer) => offer.origin !== origin || offer.job !== job);
  const wasOpen = left.length < queue.offers.length;
  queue.offers = left;
  return wasOpen;
}

/** This dispatcher has restarted or left the cluster. */
export function forgetOrigin(queue: Queue, origin: number): void {
  const isOther = (each: Waiter | Offer): boolean => each.origin !== origin;
  queue.waiters = queue.waiters.filter(isOther);
  queue.offers = queue.offers.filter(isOther);
  queue.unanswered.delete(origin);
}

/** Frees what was offered in vain, and forgets requests that nobody names any more. */
export function expireQueue({ state, nowMs }: Context): void {
  const { queue } = state;
  const isOpen = ({ untilMs }: Offer): boolean => untilMs > nowMs;
  if (!queue.offers.every(isOpen)) {
    for (const offer of queue.offers) {
      if (isOpen(offer)) continue;
      cancelReservation(state.ledger, offer.origin, offer.job, nowMs);
      queue.unanswered.set(offer.origin, nowMs + LAST_MS);
    }
    queue.offers = queue.offers.filter(isOpen);
  }
  for (const [origin, untilMs] of queue.unanswered) {
    if (untilMs <= nowMs) queue.unanswered.delete(origin);
  }
  const isNamed = ({ namedMs }: Waiter): boolean => namedMs > nowMs - NAMED_MS;
  if (!queue.waiters.every(isNamed)) queue.waiters = queue.waiters.filter(isNamed);
}

export function nextQueueDeadline({ offers }: Queue): number {
  return offers.reduce((first, { untilMs }) => Math.min(first, untilMs), Infinity);
}

function listByTurn({ waiters, unanswered }: Queue): readonly Waiter[] {
  if (unanswered.size === 0) return waiters;
  const isLast = ({ origin }: Waiter): boolean => unanswered.has(origin);
  return [...waiters.filter((waiter) => !isLast(waiter)), ...waiters.filter(isLast)];
}

function byAge(a: Waiter, b: Waiter): number {
  return a.sinceMs - b.sinceMs || a.origin - b.origin || a.job - b.job;
}
