/** What the daemon remembers of its choices, and how it judges nodes. */
import type { DecisionReport } from '../wire/control-report.ts';
import type { Wishes } from '../wire/constraints.ts';
import type { JobLabel } from '../wire/control-request.ts';
import type { Candidate, Needs } from './cost.ts';

/** A client's request for a node to run a job on. */
export interface Question {
  readonly client: number;
  readonly id: number;
  readonly wishes: Wishes;
  readonly label?: JobLabel | undefined;
}

/** An unfinished choice. Nodes are known by their slots. */
export interface Choice {
  readonly question: Question;
  /** The answers of the nodes contain it. */
  readonly nonce: number;
  /** The nodes that were looked at, as they seemed at the beginning. */
  readonly judged: readonly Judgement[];
  readonly compared: readonly number[];
  /** Nodes to ask if the first one has no free CPU. */
  later: readonly number[];
  /** Nodes that have not answered yet. */
  readonly waiting: Set<number>;
  /** Nodes with fresh metrics, and how long each took to answer. */
  readonly answered: Map<number, number>;
  askedMs: number;
  deadlineMs: number;
  place: Place | undefined;
  hasMoved: boolean;
}

/** A reservation for the job. */
interface Place {
  readonly slot: number;
  readonly job: number;
}

/** A job that was sent to a node and that no record of it shows yet, or a virtual load. */
export interface Promised extends Needs {
  /** The id of the node. */
  readonly node: number;
  readonly untilMs: number;
}

export interface Judgement {
  readonly slot: number;
  readonly node: Candidate;
  /** Infinity: the node cannot be chosen. */
  readonly cost: number;
  /** Why it cannot be chosen. */
  readonly exclusion: Exclusion | undefined;
  /** Why it is chosen only if there is no other node. */
  readonly lastResort: LastResort | undefined;
}

export type Exclusion = keyof typeof exclusionNotes;
export type LastResort = keyof typeof lastResortNotes;

/**
 * `never-heard`: there is no record of the node, and users see it as `unknown`. `stale`: the record is too old to use,
 * and users see `silent`.
 */
export const exclusionNotes = {
  'never-heard': 'not heard from',
  stale: 'silent for too long',
  unreachable: 'its remote shell cannot be reached',
  excluded: 'excluded by -x or a failed try',
  'not-named': 'not named by -H',
  'too-little-memory': 'too little free memory for --mem',
  policy: 'refused by the policy',
};

export const lastResortNotes = {
  unanswered: 'did not answer',
  draining: 'draining',
  'memory-pressure': 'waiting for memory',
  'low-memory': 'low on memory',
};

/** A choice that was made, so that `explainChoice` can show it afterwards. */
export interface KeptReport extends Omit<DecisionReport, 'secondsAgo'> {
  readonly chosenMs: number;
}
