/** The state of queueing: the local node's queue, and the pending jobs of local clients. */
import type { GrantedGpu } from '../gpus.ts';
import type { PlacementRequest } from './placement-state.ts';
import type { PendingRequest, ResourceRequest } from '../wire/resource-request.ts';

/** The local node's queue: the jobs that are waiting for its resources, from all dispatchers. */
export interface Queue {
  /** The pending requests, oldest first. */
  entries: readonly QueueEntry[];
  /** Offers that have been neither accepted nor declined. */
  offers: readonly Offer[];
  /**
   * The time until which a dispatcher's jobs go to the back of the queue, by the node ID of each
   * dispatcher that let an offer expire.
   */
  readonly demotedUntilMs: Map<number, number>;
}

/** A pending request in the local queue, with the node ID of its dispatcher. */
export interface QueueEntry extends PendingRequest {
  readonly dispatcher: number;
  /** When the job was submitted, on the local clock. */
  readonly submittedMs: number;
  /** When the dispatcher first sent the request. */
  readonly sinceMs: number;
  /** When the dispatcher last sent the request. */
  readonly refreshedMs: number;
  /** When a smaller job of another account first overtook this one. */
  overtakenMs: number | undefined;
}

/** One user's pending GPU jobs or pending CPU jobs, and their fair-share priority. */
export interface Account<Job> {
  /** The GPUs or CPUs that the account's placed jobs hold. */
  held: number;
  /** The time since which the account has waited for its turn. */
  turnMs: number;
  /** The account's pending jobs, oldest first. */
  readonly jobs: Job[];
}

/** Resources that are set aside for a pending job until `untilMs`. */
export interface Offer {
  readonly dispatcher: number;
  readonly job: number;
  readonly resources: ResourceRequest;
  readonly gpus: readonly GrantedGpu[];
  readonly untilMs: number;
}

/** A local client's job that has been pending since `sinceMs` and times out at `untilMs`. */
export interface PendingJob {
  readonly request: PlacementRequest;
  /** Identifies the job's class (`JobClass`). Jobs of one class can run on the same nodes. */
  readonly classKey: string;
  readonly job: number;
  readonly account: number;
  /**
   * When the job was submitted, which orders the jobs of one account. For a detached job, the
   * client supplies this time.
   */
  readonly submittedMs: number;
  /**
   * When the job began to wait for its turn: `sinceMs`, or when a job of the same account last
   * finished, if that is later.
   */
  turnMs: number;
  readonly sinceMs: number;
  readonly untilMs: number;
  /**
   * The ID of the node on which this job has a _claim_, if any. As other jobs finish, that node
   * sets their resources aside until this job fits, so that smaller jobs cannot starve this one.
   */
  claimedNode: number | undefined;
  /** True once some node is known to be large enough for the job. */
  isSatisfiable: boolean;
  /** The pending reason that was last sent to the client. */
  reason: string;
  /**
   * The offers received so far. Maps the index of each offering node to the GPUs that it offers, if
   * any. A repeated offer from a node replaces the earlier one.
   */
  readonly offers: Map<number, readonly GrantedGpu[]>;
  /** When to stop waiting for better offers. Infinity until the first one arrives. */
  chooseAtMs: number;
}

/** What a dispatcher knows about the last list of pending requests that it has sent to a node. */
export interface Announcement {
  /** The nonce of the PROBE that has followed the list, if any. */
  probeNonce?: number;
  /**
   * Whether the node has replied to that probe, so it has made all the offers that it can make for
   * now.
   */
  isAnswered: boolean;
}

/** Returns an empty queue. */
export function createQueue(): Queue {
  return { entries: [], offers: [], demotedUntilMs: new Map() };
}
