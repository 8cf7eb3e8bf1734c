/**
 * What the daemon reports about the past over the Unix socket: jobs, explained decisions,
 * counters.
 */
import type { JobLabel, Wishes } from './wishes.ts';
import type { RefusalKind } from './packet.ts';

/** One choice of a node. Ages are in seconds, as they were at that moment. */
export interface DecisionReport {
  readonly job: number;
  readonly node: string;
  readonly policy: string;
  readonly wishes: Wishes;
  /** Time since the choice. */
  readonly secondsAgo: number;
  /** How many of the nodes that were looked at could be chosen. */
  readonly usable: number;
  readonly looked: number;
  readonly excluded: readonly ExcludedNodes[];
  /** The compared nodes, best first. */
  readonly shortlist: readonly ShortlistedNode[];
  /** Why this node was chosen: one phrase. */
  readonly reason: string;
}

export interface ExcludedNodes {
  readonly reason: string;
  readonly count: number;
  /** The first few of them. */
  readonly names: readonly string[];
}

export interface ShortlistedNode {
  readonly node: string;
  readonly source: MetricSource;
  readonly answerMs?: number;
  readonly ageSeconds: number;
  readonly load: number;
  readonly cpus: number;
  readonly freeBytes: number;
  /** `null`: the node could not be chosen. */
  readonly cost: number | null;
  /** The parts of the cost, as the policy gives them. */
  readonly terms: { readonly [name: string]: number };
  /** Why the node is used last, or cannot be chosen; otherwise empty. */
  readonly note: string;
}

/**
 * One job that this daemon placed. Times are "seconds ago", so that clocks need not be compared.
 */
export interface JobReport extends JobLabel {
  readonly job: number;
  /** The name of a detached job, such as `d1`. dshctl puts its node before that. */
  readonly detached?: string;
  /** Its user has killed or rerun that detached job. Only dshctl knows this. */
  readonly isDismissed?: boolean;
  /** Empty: it waits for one. */
  readonly node: string;
  readonly cpus: number;
  /** Or since it waits. */
  readonly placedSecondsAgo: number;
  readonly startedSecondsAgo?: number;
  /** Absent while the job runs. */
  readonly endedSecondsAgo?: number;
  /**
   * The exit status, the name of the signal that killed the command, `lost`, `not started` or
   * `timed out`. Absent if nobody reported the end: the command replaced its `dsh`, or that
   * `dsh` was killed.
   */
  readonly outcome?: string;
  /** Process id on the job's node, if that is another node. */
  readonly pid?: number;
}

export interface Counters {
  packetsSent: number;
  packetsReceived: number;
  bytesSent: number;
  bytesReceived: number;
  packetsRefused: number;
  /** The refused datagrams by reason. */
  readonly refused: { [Kind in RefusalKind]: number };
  placements: number;
  /** Requests for which no node was usable. */
  refusals: number;
  probesMissed: number;
}

/**
 * Where the metrics of a node came from. `self`: it is the asking node. `answer`: it answered
 * during this choice. `table`: the daemon did not wait for it. `unanswered`: it did not answer in time.
 */
type MetricSource = 'self' | 'answer' | 'table' | 'unanswered';

/** How a daemon was set up, as it reports over the Unix socket. This contains no secrets. */
export interface About {
  readonly version: string;
  /** The daemon's own node. */
  readonly node: string;
  readonly pid: number;
  /** The user that the daemon runs as. */
  readonly uid: number;
  /** The given path or the default one; the file may be missing. */
  readonly clusterFile: string;
  readonly keyFile: string;
  /** The keys from the key file; the first one authenticates outgoing packets. */
  readonly keys: readonly KeyPrint[];
  /** `loopback`: there is no key, so the daemon only talks to peers on loopback addresses. */
  readonly trust: 'key' | 'none' | 'loopback';
  readonly clusterName: string;
  readonly udpPort: number;
  readonly statusPort: number;
  readonly bestPort: number;
  /** `null`: TCP on loopback, UDP on all addresses. */
  readonly listen: string | null;
}

interface KeyPrint {
  readonly id: number;
  /** The first 8 hexadecimal digits of the secret's SHA-256, to compare keys between nodes. */
  readonly print: string;
}
