/**
 * The complete state of a daemon, and the context that its modules share during a step, which is
 * the handling of one event (`../daemon/daemon.ts`).
 *
 * A daemon has two roles. As a dispatcher, it places the jobs of its local clients. As the daemon
 * of a node that runs jobs, it stores the reservations that any dispatcher makes on that node.
 */
import { type Cluster, type Roster, rosterOf } from '../cluster/cluster.ts';
import { createReplayState, type ReplayState } from './replay-protection.ts';
import { createRoundTrips, type RoundTrips } from './round-trips.ts';
import { createJobRegistry, type JobRegistry } from '../jobs/job-registry.ts';
import type { PublishedJobs } from '../jobs/published-jobs.ts';
import { updateLoadEstimate, type LoadEstimate } from './load-estimate.ts';
import { createReservationTable, type ReservationTable } from './reservation-table.ts';
import type { MemoryCapacity } from '../proc/cgroups.ts';
import type { Route, ForeignJobs } from '../wire/node-status.ts';
import type {
  NodeSelection,
  StoredDecision,
  VirtualLoad,
  DaemonPolicy,
} from './placement-state.ts';
import type { Gpu, LocalGpu } from '../gpus.ts';
import { createTable, type ReportTable } from './report-table.ts';
import { type Announcement, createQueue, type Queue, type PendingJob } from './queue-state.ts';
import {
  type Authenticator,
  refusalKinds,
  type VersionNumber,
  nullAuthenticator,
} from '../wire/packet.ts';
import type { JobConstraints } from '../wire/constraints.ts';
import type { ControlReply, Placement } from '../wire/control.ts';
import type { Counters } from '../wire/control-report.ts';
import type { JobLabel } from '../wire/control-request.ts';
import type { MountSupport } from '../wire/load-report.ts';
import type { Allocation } from '../wire/allocation.ts';

/** One sample of the local node's /proc files and cgroups. */
export interface Measurement extends MemoryCapacity {
  /** Currently runnable processes, excluding the daemon itself. */
  readonly runnable: number;
  /** The kernel's one-minute load average. */
  readonly loadavg: number;
  /** CPUs that jobs may use. Fractional under a cgroup quota. */
  readonly cpus: number;
  /**
   * Whether a local user has drained the node temporarily, with a drain file
   * (`../../installation/drain-file.ts`).
   */
  readonly isDrained?: boolean;
  /** The result of the last mount probe. Default: `unknown`. */
  readonly mountSupport?: MountSupport;
  /** The node's GPUs. Absent if it has none. */
  readonly gpus?: readonly LocalGpu[];
}

/** A reservation that runs one task of an array after another. */
export interface Slot {
  /** The job service's connection. */
  readonly client: number;
  /** What the IDs of the array's tasks start with. */
  readonly prefix: string;
  readonly placement: Placement;
  /** The time from which it takes no further task. */
  readonly untilMs: number;
}

/** A job that this daemon placed for one of its local clients. */
export interface PlacedJob extends Allocation {
  /** The ID of the client's connection (see `Client`). */
  readonly client: number;
  /** The ID of the node that runs the job. */
  readonly node: number;
  /** When the job entered the queue. Undefined if it was placed without queueing. */
  readonly queuedMs: number | undefined;
  /** The ID of the job's fair-share account, if it has one (`../admission/accounts.ts`). */
  readonly account: number | undefined;
  /** The job's GPUs, or its CPUs if it has none. */
  readonly held: number;
  /**
   * The placement and its request, until the detached job with this label takes the placement over
   * (`../daemon/provisional-jobs.ts`).
   */
  readonly provisional:
    | {
        readonly label: JobLabel;
        readonly constraints: JobConstraints;
        readonly placement: Placement;
      }
    | undefined;
  /** The terms on which the reservation passes to the next task of an array (`../daemon/slots.ts`). */
  readonly slot?: Slot | undefined;
  /** The loan from which the job has borrowed its CPUs (`../queue/nested-jobs.ts`). */
  readonly lender: string | undefined;
  isStarted: boolean;
}

/**
 * The exponential backoff for a node that a client could not reach over ssh.
 *
 * Such a node looks idle because no job ever starts on it, so it would attract every job. Backoffs
 * are per client, so that a user who has no ssh key for a node does not block that node for other
 * users.
 */
export interface Backoff {
  readonly failures: number;
  readonly untilMs: number;
}

/**
 * One connection to the control socket, the daemon's Unix socket for local programs. Closing the
 * connection releases the client's jobs.
 */
export interface Client {
  /** IDs of the client's placed and pending jobs. */
  readonly jobs: Set<number>;
  /**
   * The times at which queued jobs entered the queue, for those that were placed but failed to
   * start. The client's retry inherits that time, and so keeps its position in the queue.
   */
  readonly retainedQueueTimes: number[];
  /** The backoffs for the nodes that this client could not reach, by node ID. */
  readonly unreachable: Map<number, Backoff>;
}

/** Everything that a daemon remembers between two steps. */
export interface DaemonState
  extends Pick<DaemonOptions, 'epoch' | 'dropAfterTicks' | 'version' | 'routeOf'> {
  /** The daemon's start time on the monotonic clock. */
  readonly startedMs: number;
  cluster: Cluster;
  roster: Roster;
  /** The local node's index in the roster. */
  selfIndex: number;
  policy: DaemonPolicy;
  authenticator: Authenticator;
  /** Whether a `drain` request has drained the local node. See also `Measurement.isDrained`. */
  draining: boolean;
  measurement: Measurement;
  /** The local node's load, estimated from the measured numbers of runnable processes. */
  estimate: LoadEstimate;
  /** Wall clock minus monotonic clock. */
  wallOffsetMs: number;
  /** The reservations on the local node. */
  readonly reservations: ReservationTable;
  /** The newest load report of every node. */
  table: ReportTable;
  replayState: ReplayState;
  readonly roundTrips: RoundTrips;
  /** Outstanding HELLO packets by node index, each with the nonce that the peer must echo. */
  readonly hellos: Map<number, { readonly nonce: number; readonly sentMs: number }>;
  /** How many times this daemon has asked peers for a copy of their `table` since it started. */
  tableRequestAttempts: number;
  /** True once a peer has sent its report table. */
  hasPeerTable: boolean;
  /**
   * Indexes of the nodes that did not reply to a PROBE packet in time and have sent nothing since.
   */
  readonly unresponsive: Set<number>;
  /** When each dispatcher, by node ID, last confirmed that it has jobs on the local node. */
  readonly jobsConfirmedMs: Map<number, number>;
  readonly clients: Map<number, Client>;
  readonly jobs: Map<number, PlacedJob>;
  /** Running, pending and recently finished jobs, for display only. */
  readonly registry: JobRegistry;
  readonly publishedJobs: PublishedJobs;
  /**
   * Placements in progress. Each is keyed by a nonce, which the candidate nodes echo in their
   * replies.
   */
  readonly selections: Map<number, NodeSelection>;
  /**
   * The GPUs of other nodes, by node ID. Retained while a node is down, because it may come back.
   */
  readonly gpus: Map<number, readonly Gpu[]>;
  /** The foreign jobs that other nodes last listed, by node ID. Use `listForeignJobs`. */
  readonly foreignJobs: Map<number, readonly ForeignJobs[]>;
  /** The jobs, from any dispatcher, that are waiting for the local node's resources. */
  readonly queue: Queue;
  /** The pending jobs of local clients, by job ID. */
  readonly pendingJobs: Map<number, PendingJob>;
  /** The nodes in whose queues at least one job of `pendingJobs` is waiting, by node ID. */
  readonly announcements: Map<number, Announcement>;
  /** The only job that has been announced, to its best node, and when to announce all jobs to all nodes. */
  headStart: Readonly<{ job: number; nodeIndex: number; untilMs: number }> | undefined;
  /**
   * Load that this daemon temporarily adds to a node that it chose, because the node's reports do
   * not include the new job yet. The key is the nonce of the placement, or the negated ID of a
   * finished job.
   */
  readonly virtualLoads: Map<number, VirtualLoad>;
  /** The most recent placement decisions, oldest first. */
  readonly decisions: StoredDecision[];
  readonly counters: Counters;
  lastJobId: number;
  /** The counter in the header of the last packet sent. */
  packetCounter: number;
  /** The sequence number of the last load report sent. */
  sequence: number;
  nextTickMs: number;
  /** When the next push (a load report between ticks) is due. Undefined if none is scheduled. */
  nextPushMs: number | undefined;
  /** When the local load report was last gossiped. */
  lastSentMs: number;
  lastSentLoad: number;
  /** CPUs that were reserved on the local node when its load report was last sent. */
  lastSentReservedCpus: number;
  /**
   * When a client last requested a placement, or a peer last sent a probe, a reservation or a
   * pending request.
   */
  lastRequestMs: number;
  /** The order in which peers get this daemon's gossip. */
  rotation: PeerRotation;
  /**
   * The index of the node that the round-robin picked last. Some of the reports that are relayed to
   * peers are picked that way.
   */
  relayCursor: number;
  /**
   * A score for how late this daemon's recent ticks were, from 0 (on time) to 7. Peer timeouts are
   * multiplied by `1 + lateness`, so that an overloaded daemon does not mistake its peers for down.
   */
  lateness: number;
}

/**
 * I/O that dshd or the simulator must perform after a step: sending a packet to the node whose ID
 * is `to`, or sending a reply to a client.
 */
export type Effect =
  | { readonly type: 'send'; readonly to: number; readonly bytes: Uint8Array }
  | { readonly type: 'reply'; readonly client: number; readonly reply: ControlReply };

/** The inputs of one step, and the effects that it has produced so far. */
export interface Context {
  readonly state: DaemonState;
  readonly nowMs: number;
  readonly random: () => number;
  readonly effects: Effect[];
}

/** The initial configuration of a daemon. */
export interface DaemonOptions {
  /**
   * The daemon's start time, in milliseconds since 1970. Must be higher than at every earlier
   * start, because peers use it to detect restarts.
   */
  readonly epoch: number;
  /**
   * The wall clock, in milliseconds since 1970. Defaults to `epoch`. The two differ if the clock
   * was set back since the previous start, because the epoch must increase even then.
   */
  readonly clockMs?: number;
  /** The ID after which job IDs start. Default: 0. */
  readonly lastJobId?: number;
  readonly cluster: Cluster;
  readonly policy: DaemonPolicy;
  /**
   * The number of ticks after which a node's load report is dropped if no newer one has arrived
   * (`--max-loops`).
   */
  readonly dropAfterTicks: number;
  readonly measurement: Measurement;
  readonly version: VersionNumber;
  /** The authenticator of packets. By default, they are not authenticated. */
  readonly authenticator?: Authenticator;
  /**
   * Returns whether dshd reaches a node, given by its ID, over UDP, over ssh or not at all. For
   * display only.
   */
  readonly routeOf?: (node: number) => Route | undefined;
}

/** Returns the state of a daemon that starts at `nowMs` on the monotonic clock. */
export function createDaemonState(options: DaemonOptions, nowMs: number): DaemonState {
  const roster = rosterOf(options.cluster);
  const count = roster.nodes.length;
  return {
    authenticator: nullAuthenticator,
    ...options,
    startedMs: nowMs,
    roster,
    selfIndex: roster.indexById.get(options.cluster.self.id)!,
    draining: false,
    estimate: updateLoadEstimate(undefined, options.measurement.runnable, nowMs),
    wallOffsetMs: (options.clockMs ?? options.epoch) - nowMs,
    reservations: createReservationTable(),
    table: createTable(roster),
    replayState: createReplayState(count),
    roundTrips: createRoundTrips(),
    hellos: new Map(),
    tableRequestAttempts: 0,
    hasPeerTable: false,
    unresponsive: new Set(),
    jobsConfirmedMs: new Map(),
    clients: new Map(),
    jobs: new Map(),
    registry: createJobRegistry(),
    publishedJobs: { clients: new Map(), finished: new Map() },
    selections: new Map(),
    gpus: new Map(),
    foreignJobs: new Map(),
    queue: createQueue(),
    pendingJobs: new Map(),
    announcements: new Map(),
    headStart: undefined,
    virtualLoads: new Map(),
    decisions: [],
    counters: createCounters(),
    lastJobId: options.lastJobId ?? 0,
    packetCounter: 0,
    sequence: 0,
    // The first tick is due immediately, so that peers notice a restarted daemon within one tick.
    nextTickMs: nowMs,
    nextPushMs: undefined,
    lastSentMs: nowMs,
    lastSentLoad: 0,
    lastSentReservedCpus: 0,
    lastRequestMs: -Infinity,
    rotation: createPeerRotation(count),
    relayCursor: 0,
    lateness: 0,
  };
}

/**
 * An incremental Fisher-Yates shuffle of all nodes, so that gossip reaches every peer once per
 * rotation.
 */
export interface PeerRotation {
  /** The first `remaining` entries have not been drawn in this rotation. */
  readonly nodeIndexes: Uint16Array;
  remaining: number;
}

/** Returns a rotation over `count` nodes. The first draw starts it. */
export function createPeerRotation(count: number): PeerRotation {
  return {
    nodeIndexes: Uint16Array.from({ length: count }, (_, nodeIndex) => nodeIndex),
    remaining: 0,
  };
}

/** Returns the step's wall-clock time, in milliseconds since 1970. */
export function wallClockMs({ state, nowMs }: Context): number {
  return nowMs + state.wallOffsetMs;
}

/**
 * Returns whether this daemon has unfinished jobs or has received a placement-related request
 * recently.
 */
export function isInUse(
  { reservations, jobs, lastRequestMs }: DaemonState,
  nowMs: number,
): boolean {
  return (
    reservations.liveJobCount > 0 || jobs.size > 0 || nowMs - lastRequestMs < RECENT_REQUEST_MS
  );
}

const RECENT_REQUEST_MS = 10_000;

function createCounters(): Counters {
  return {
    packetsSent: 0,
    packetsReceived: 0,
    bytesSent: 0,
    bytesReceived: 0,
    packetsRefused: 0,
    refused: Object.fromEntries(refusalKinds.map((kind) => [kind, 0])) as Counters['refused'],
    placements: 0,
    refusals: 0,
    probesMissed: 0,
  };
}
