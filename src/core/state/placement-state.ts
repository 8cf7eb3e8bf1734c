/**
 * The types that the placement modules share: requests, selections in progress, and node
 * evaluations.
 */
import { SYNC_FIX } from '../wire/forwarding-error.ts';
import type { DecisionReport } from '../wire/control-report.ts';
import type { BuildProfile } from '../wire/build-profile.ts';
import type { JobConstraints } from '../wire/constraints.ts';
import type { JobLabel } from '../wire/control-request.ts';
import type { Candidate, JobResources, Cost, Policy } from '../placement-policy.ts';

/** What the evaluation of a node depends on, apart from the daemon's own state. */
export interface EvaluationRequest {
  /** The daemon's ID for the client's connection. */
  readonly client: number;
  readonly constraints: JobConstraints;
  /** The names of the remote nodes that are warm for the client, or undefined if it cannot tell. */
  readonly warmNodes?: readonly string[] | undefined;
  readonly profile?: BuildProfile | undefined;
  /**
   * Whether the client uses one of the TCP ports. Such clients forward no files, so every
   * round-trip time counts as 0, and they expect the ranking of the original dsh
   * (`DaemonPolicy.classicCost`).
   */
  readonly isClassic?: boolean;
}

/** A client's request to choose a node for a job. */
export interface PlacementRequest extends EvaluationRequest {
  /** The ID of the request, which the response repeats. */
  readonly id: number;
  readonly label?: JobLabel | undefined;
  readonly isProvisional?: true;
}

/**
 * The state of a _selection_: a placement in progress (`../placement/choose-node.ts`). Nodes are identified by
 * their index.
 */
export interface NodeSelection {
  readonly request: PlacementRequest;
  /** A random number that the nodes echo in their replies. */
  readonly nonce: number;
  /** The sampled nodes, as evaluated at the start. */
  readonly evaluations: readonly Evaluation[];
  /** The nodes among which the choice is made, including the local node if it is a candidate. */
  readonly shortlist: readonly number[];
  /** The nodes to probe if the cheapest node on the shortlist has no free CPU. */
  unprobed: readonly number[];
  /** The nodes whose reply has not arrived yet. */
  readonly outstanding: Set<number>;
  /**
   * How long each node that has replied took to do so, by node index. The local node counts as
   * having replied in 0 ms.
   */
  readonly latenciesMs: Map<number, number>;
  /**
   * When the first packet was sent or, if the reservation has moved, when it moved. Timeouts count
   * from this time.
   */
  sentMs: number;
  /** How long the probes were held back by waiting for a distant node. 0 on a fast link. */
  probeLagMs: number;
  /** The time that a node on a fast link has to reply in the current step (`../placement/deadlines.ts`). */
  timeoutMs: number;
  deadlineMs: number;
  reservation: SelectionReservation | undefined;
  /**
   * Whether the reservation has already moved to another node once, so the next choice is final.
   */
  hasMoved: boolean;
  /** Whether the node is chosen, and only the state of its GPUs is still awaited. */
  isAwaitingGpus?: true;
  /** Why the node was chosen, if the replies do not show that. */
  reason?: string;
}

/**
 * The node that currently holds the job's reservation, and the job ID that the reservation uses.
 */
interface SelectionReservation {
  readonly nodeIndex: number;
  readonly job: number;
}

/**
 * Load that this daemon adds to a node's reported load. No other daemon sees it. It stands for a
 * job that the node's reports do not include yet. That is either a job that this daemon has just
 * sent to the node, or one that a client is expected to start there after asking for the best node
 * (a `best` request).
 */
export interface VirtualLoad extends JobResources {
  /** The node ID. */
  readonly node: number;
  readonly untilMs: number;
  /**
   * The time up to which reports may still include a job that has finished. If it is set, the job's
   * load is subtracted instead, from the reports that arrive before this time.
   */
  readonly releasedMs?: number;
}

/** The result of evaluating one node for a job. */
export interface Evaluation {
  readonly nodeIndex: number;
  readonly node: Candidate;
  /** The cost of running the job on the node, or Infinity if the node cannot be chosen. */
  readonly cost: number;
  /** Why the node cannot be chosen. */
  readonly exclusion: Exclusion | undefined;
  /**
   * Why the node is a _last resort_, if it is one. It is then chosen only if every other eligible
   * node is a last resort too.
   */
  readonly lastResort: LastResort | undefined;
}

/** A reason why a node cannot be chosen. */
export type Exclusion = keyof typeof exclusionNotes;
/** A reason why a node is a last resort (see `Evaluation.lastResort`). */
export type LastResort = keyof typeof lastResortNotes;

/**
 * The user-visible text of each exclusion. `never-seen` means that this daemon has no load report
 * from the node (node state `unknown`), and `stale` that the report is too old to use (node state
 * `down`).
 */
export const exclusionNotes = {
  'never-seen': 'no load report',
  stale: 'down',
  unreachable: 'unreachable by the remote shell',
  excluded: 'excluded by -x or a failed attempt',
  'not-named': 'not selected by -H',
  'submit-only': 'takes no jobs (cpus=0)',
  'cannot-mount': `cannot mount your files: ${SYNC_FIX}, or run dshctl doctor`,
  'too-little-memory': 'too little free memory for --mem',
  policy: 'rejected by the policy',
  slower: 'slower than the local node for this command',
  cold: 'distant and not warm yet',
};

/** The user-visible text of each last-resort reason. */
export const lastResortNotes = {
  unresponsive: 'did not respond',
  draining: 'draining',
  'memory-pressure': 'under memory pressure',
  'low-memory': 'low on memory',
};

/** A past decision, retained for `explain` requests. */
export interface StoredDecision extends Omit<DecisionReport, 'secondsAgo'> {
  readonly chosenMs: number;
}

/** A policy as the daemon uses it, whether built in or loaded from a module. */
export interface DaemonPolicy extends Policy {
  readonly name: string;
  /** Replaces `cost` for the TCP ports 8181 and 8282. */
  readonly classicCost?: Cost;
}
