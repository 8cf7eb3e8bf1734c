/** Who waits for this node, and what the clients of this daemon wait for. */
import type { GrantedGpu } from '../gpus.ts';
import type { Question } from '../placement/placement-state.ts';
import type { Ticket } from './resource-request.ts';

export interface Queue {
  /** The one that has waited longest comes first. */
  waiters: readonly Waiter[];
  /** Offers without an answer. */
  offers: readonly Offer[];
  /** Dispatchers that left an offer unanswered, and until when their requests come last. */
  readonly unanswered: Map<number, number>;
}

export interface Waiter extends Ticket {
  readonly origin: number;
  readonly sinceMs: number;
  /** When its dispatcher last named it. */
  readonly namedMs: number;
}

export interface Offer {
  readonly origin: number;
  readonly job: number;
  readonly gpus: readonly GrantedGpu[];
  readonly untilMs: number;
}

export interface WaitingRequest {
  readonly question: Question;
  /** Requests with the same key can be served by the same nodes. */
  readonly key: string;
  readonly job: number;
  readonly sinceMs: number;
  readonly untilMs: number;
  /** The id of the node that keeps for it what is freed. */
  claimed: number | undefined;
  /** What the client was told last. */
  reason: string;
  /** By the id of the node: what it has reserved. A node repeats an offer that got no answer in time. */
  readonly offers: Map<number, readonly GrantedGpu[]>;
  /** When one of the offers is chosen. */
  chooseMs: number;
}

export function createQueue(): Queue {
  return { waiters: [], offers: [], unanswered: new Map() };
}
