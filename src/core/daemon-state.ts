/** The whole state of a daemon, and the context that its parts share. */
import { type Cluster, type Roster, rosterOf } from './cluster/cluster.ts';
import { createFreshness, type Freshness } from './gossip/replay-protection.ts';
import { createJobRegister, type JobRegister } from './jobs/job-registry.ts';
import {
  createLedger,
  foldSample,
  type Ledger,
  LOAD_TAU_MS,
  LOADAVG_TAU_MS,
  type LoadEstimate,
  type Share,
} from './load/reservation-table.ts';
import type { Policy } from './placement/cost.ts';
import type { Choice, KeptReport, Promised, Question } from './placement/placement-state.ts';
import type { Gpu, OwnGpu } from './gpus.ts';
import { createTable, type Table } from './gossip/table.ts';
import { createQueue, type Queue, type WaitingRequest } from './queue/queue-state.ts';
import { type Authenticator, refusalKinds, type VersionNumber, withoutKey } from './wire/packet.ts';
import type { ControlReply, Route } from './wire/control.ts';
import type { Counters } from './wire/control-report.ts';

/** One reading of the node's own /proc and cgroups. */
export interface Measurement {
  /** Runnable processes now, without the daemon itself. */
  readonly runnable: number;
  /** The kernel's load average over one minute. */
  readonly loadavg: number;
  /** CPUs that jobs may use; a fraction under a quota. */
  readonly cpus: number;
  readonly freeBytes: number;
  readonly totalBytes: number;
  /** Share of the time in which all processes waited for memory, 0 to 1. */
  readonly memoryPressure: number;
  /** A user of this machine wants to be left alone for now. */
  readonly isDrained?: boolean;
  /** Absent: the node has none. */
  readonly gpus?: readonly OwnGpu[];
}

/** A job that this daemon placed for a client of its own. */
export interface PlacedJob extends Share {
  readonly client: number;
  readonly node: number;
  /** Undefined: its client did not wait for it. */
  readonly waitingSinceMs: number | undefined;
}

/**
 * A node that a client could not reach by its remote shell. It looks idle, since no job ever starts there, and
 * would attract every job. Each client has its own list: a user without a key on a node must not block it for others.
 */
export interface Backoff {
  readonly failures: number;
  readonly untilMs: number;
}

/** One connection of the local socket; its jobs end with it. */
export interface Client {
  /** Also those that wait. */
  readonly jobs: Set<number>;
  /** Since when it waited for jobs that then were not started. */
  readonly turns: number[];
  readonly unreachable: Map<number, Backoff>;
}

export interface DaemonState {
  readonly epoch: number;
  /** The time of `epoch` on the monotonic clock. */
  readonly startedMs: number;
  readonly maxLoops: number;
  readonly version: VersionNumber;
  cluster: Cluster;
  roster: Roster;
  /** This node's own slot in the roster. */
  selfSlot: number;
  policy: Policy;
  authenticator: Authenticator;
  readonly routeOf?: DaemonOptions['routeOf'];
  draining: boolean;
  measurement: Measurement;
  estimate: LoadEstimate;
  /** Wall clock minus monotonic clock. */
  wallOffsetMs: number;
  readonly ledger: Ledger;
  table: Table;
  freshness: Freshness;
  /** By slot: the nonce that a node was asked to echo. */
  readonly hellos: Map<number, { readonly nonce: number; readonly sentMs: number }>;
  helloAttempts: number;
  /** A peer has sent its table. */
  isWelcome: boolean;
  /** Slots of nodes that left a question unanswered and have sent nothing since. */
  readonly unanswered: Set<number>;
  /** By node id: when a dispatcher last stated how many of its jobs run here. */
  readonly statedMs: Map<number, number>;
  readonly clients: Map<number, Client>;
  readonly jobs: Map<number, PlacedJob>;
  /** The running jobs and those that ended recently, for display only. */
  readonly register: JobRegister;
  /** By the nonce that the answers of the nodes contain. */
  readonly choices: Map<number, Choice>;
  /** Questions that wait from now on, since no free CPU was found in this step. */
  readonly full: Question[];
  /** By node id: the GPUs of other nodes. A node that has ended may come back with them. */
  readonly gpus: Map<number, readonly Gpu[]>;
  /** Who waits for this node. */
  readonly queue: Queue;
  /** By job: what clients of this daemon wait for. */
  readonly requests: Map<number, WaitingRequest>;
  /** The ids of the nodes that know of such requests. */
  readonly toldOfRequests: Set<number>;
  /** By the nonce of the choice. */
  readonly promises: Map<number, Promised>;
  /** The last choices, oldest first. */
  readonly reports: KeptReport[];
  readonly counters: Counters;
  lastJob: number;
  packetCounter: number;
  sequence: number;
  nextTickMs: number;
  /** When the next push is due; undefined: none is planned. */
  nextPushMs: number | undefined;
  lastSentMs: number;
  lastSentLoad: number;
  /** CPUs of this node that were reserved when its record was last sent. */
  lastSentCpus: number;
  /** When a client or a node last asked for this node's state, or for a node to run on. */
  lastAskedMs: number;
  round: Round;
  /** The slot whose record was last relayed in turn. */
  relayTurn: number;
  /** 0: this daemon's ticks are on time. Up to 7: they are late, so it waits longer for others. */
  health: number;
}

export type Effect =
  | { readonly type: 'send'; readonly to: number; readonly bytes: Uint8Array }
  | { readonly type: 'reply'; readonly client: number; readonly reply: ControlReply };

/** What every part of a step receives. */
export interface Context {
  readonly state: DaemonState;
  readonly nowMs: number;
  readonly random: () => number;
  readonly effects: Effect[];
}

export interface DaemonOptions {
  /** Milliseconds since 1970; must be higher than at every earlier start. */
  readonly epoch: number;
  /** The wall clock. Default: the epoch, which is ahead of the clock if that was set back. */
  readonly clockMs?: number;
  readonly cluster: Cluster;
  readonly policy: Policy;
  /** A node silent for this many ticks is dropped from the table. */
  readonly maxLoops: number;
  readonly measurement: Measurement;
  readonly version: VersionNumber;
  /** Default: packets are not authenticated. */
  readonly authenticator?: Authenticator;
  /** For display: how the shell sends packets to the node with this id. */
  readonly routeOf?: (node: number) => Route | undefined;
}

export function createDaemonState(options: DaemonOptions, nowMs: number): DaemonState {
  const roster = rosterOf(options.cluster);
  const count = roster.nodes.length;
  return {
    authenticator: withoutKey,
    ...options,
    startedMs: nowMs,
    roster,
    selfSlot: roster.slotOfId.get(options.cluster.self.id)!,
    draining: false,
    estimate: foldSample(undefined, options.measurement.runnable, nowMs),
    wallOffsetMs: (options.clockMs ?? options.epoch) - nowMs,
    ledger: createLedger(LOAD_TAU_MS, LOADAVG_TAU_MS),
    table: createTable(roster),
    freshness: createFreshness(count),
    hellos: new Map(),
    helloAttempts: 0,
    isWelcome: false,
    unanswered: new Set(),
    statedMs: new Map(),
    clients: new Map(),
    jobs: new Map(),
    register: createJobRegister(),
    choices: new Map(),
    full: [],
    gpus: new Map(),
    queue: createQueue(),
    requests: new Map(),
    toldOfRequests: new Set(),
    promises: new Map(),
    reports: [],
    counters: createCounters(),
    lastJob: 0,
    packetCounter: 0,
    sequence: 0,
    // The first tick comes at once, so that others see a restarted daemon within a tick.
    nextTickMs: nowMs,
    nextPushMs: undefined,
    lastSentMs: nowMs,
    lastSentLoad: 0,
    lastSentCpus: 0,
    lastAskedMs: -Infinity,
    round: createRound(count),
    relayTurn: 0,
    health: 0,
  };
}

/** All nodes in shuffled order, so that each one is told in turn. */
export interface Round {
  /** Drawn slots move behind the first `left` ones. */
  readonly slots: Uint16Array;
  left: number;
}

export function createRound(count: number): Round {
  return { slots: Uint16Array.from({ length: count }, (_, slot) => slot), left: 0 };
}

export function wallClockMs({ state, nowMs }: Context): number {
  return nowMs + state.wallOffsetMs;
}

/** Whether a client or a node asked for a node recently, or a job of dsh runs. */
export function isInUse({ ledger, jobs, lastAskedMs }: DaemonState, nowMs: number): boolean {
  return ledger.live > 0 || jobs.size > 0 || nowMs - lastAskedMs < IN_USE_MS;
}

const IN_USE_MS = 10_000;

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
