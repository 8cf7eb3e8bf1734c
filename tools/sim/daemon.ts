/**
 * Simulates one daemon in virtual time: the state machine of `src/core` with its timer, clocks and
 * clients. The daemon can be killed, restarted, or stalled as it would be on an overloaded node.
 */
import type { Cluster } from '../../src/core/cluster/cluster.ts';
import type { DaemonState, Effect, Measurement } from '../../src/core/state/daemon-state.ts';
import type { DaemonEvent } from '../../src/core/daemon/daemon.ts';
import { type Authenticator, encodeVersion } from '../../src/core/wire/packet.ts';
import type { ResourceLock } from '../../src/core/state/resource-locks.ts';
import type { ControlReply } from '../../src/core/wire/control.ts';
import type { ControlRequest } from '../../src/core/wire/control-request.ts';
import type { VirtualClock } from './clock.ts';
import type * as unmodifiedCore from './core.ts';
import type { Random } from './random.ts';
import type { DaemonPolicy } from '../../src/core/state/placement-state.ts';

/**
 * The functions that the simulator needs from `src/core`. They come from either the real code
 * (`core.ts`) or a copy with modified source lines, such as an injected bug (`patched-core.ts`).
 */
export type Core = typeof unmodifiedCore;

/**
 * dshd's default for `--max-loops`: a node's load report is dropped after this many ticks without a
 * newer one.
 */
const DROP_AFTER_TICKS = 5;

interface DaemonSetup {
  readonly core: Core;
  readonly clock: VirtualClock;
  readonly random: Random;
  readonly cluster: Cluster;
  /** Offset of the daemon's monotonic clock from the virtual clock. */
  readonly clockOffsetMs: number;
  readonly policy?: DaemonPolicy;
  readonly authenticator?: Authenticator | undefined;
  /** Measures the node's load and memory. */
  sample(): Measurement;
  /** Returns the resource locks on the node. Default: none. */
  readLocks?(): readonly ResourceLock[];
  /** Sends a packet to the node with the ID `to`. */
  send(to: number, bytes: Uint8Array): void;
}

/**
 * A callback that runs each time a daemon has handled an event, for traces and invariant checks.
 * `localMs` is the time on the daemon's monotonic clock.
 */
export type StepObserver = (
  daemon: Daemon,
  event: DaemonEvent,
  effects: readonly Effect[],
  localMs: number,
) => void;

/** A simulated dshd. */
export interface Daemon {
  readonly node: Cluster['self'];
  /** Returns the core's state, or undefined if the daemon is not running. */
  state(): DaemonState | undefined;
  start(): void;
  kill(): void;
  /** Stalls the daemon for the given time. Events that arrive meanwhile are queued. */
  stall(ms: number): void;
  /** Returns the time at which the current or most recent stall ends. */
  stalledUntilMs(): number;
  handleEvent(event: DaemonEvent): void;
  /** Makes the daemon process everything that is due. An early wakeup is harmless. */
  wake(): void;
  /** Delivers a UDP packet to the daemon. `from` is the ID of the sending node, if known. */
  receive(from: number | undefined, bytes: Uint8Array): void;
  /** Takes a load sample. Must be called five times per second. */
  measure(): void;
  /**
   * Simulates a client that connects to the daemon's socket. `client` is an ID for the connection.
   */
  openClient(client: number): void;
  closeClient(client: number): void;
  /** Requests a placement. `onReply` receives undefined if the daemon dies before it responds. */
  requestNode(
    client: number,
    request: NodeRequest,
    onReply: (reply: ControlReply | undefined) => void,
  ): void;
  /** Sends a request without waiting for a response. */
  send(client: number, request: ControlRequest): void;
  /**
   * Returns a function that reports state changes of a job that this daemon has just placed. The
   * function does nothing after the daemon has restarted, because the new daemon does not know the
   * job and may reuse its ID.
   */
  createJobReporter(
    client: number,
    job: number,
  ): (op: 'started' | 'finished' | 'unreachable') => void;
  /** Returns the time on the daemon's monotonic clock, which starts at an arbitrary value. */
  localMs(): number;
  /** Makes the wall clock jump by `ms`, which may be negative. */
  stepWallClock(ms: number): void;
  onStep: StepObserver | undefined;
}

/** A request to choose a node, without the request ID, which `requestNode` adds. */
type NodeRequest =
  Extract<ControlRequest, { readonly op: 'place' | 'best' }> extends infer R
    ? R extends unknown
      ? Omit<R, 'id'>
      : never
    : never;

/** The client ID of the user's agent. The agent stays connected for as long as the daemon runs. */
export const AGENT_CLIENT_ID = 1;

/**
 * The number of packets that the kernel buffers for a socket that nobody reads. It equals
 * net.core.rmem_default divided by the kernel memory that one packet takes.
 */
const BACKLOG_MAX = 256;
/**
 * The factor by which an idle daemon's sampling slows down: it receives only every fifth load
 * sample.
 */
const IDLE_SAMPLE_DIVISOR = 5;
/** How late the timer fires. dshd's timer is up to a millisecond late. */
const TIMER_LATE_MS = 1;
/** The wall clock time at which every simulation starts, in milliseconds since the Unix epoch. */
export const START_OF_2026_MS = 1_767_225_600_000;

/** Creates a simulated daemon, which does not run until `start` is called. */
export function createDaemon(setup: DaemonSetup): Daemon {
  const { clock } = setup;
  const internals: DaemonInternals = {
    setup,
    wallOffsetMs: 0,
    lastEpoch: 0,
    state: undefined,
    wakeupMs: Infinity,
    stalledUntilMs: 0,
    skippedSamples: 0,
    backlog: [],
    replyCallbacks: new Map(),
    lastRequestId: 0,
    daemon: {
      node: setup.cluster.self,
      onStep: undefined,
      state: () => internals.state,
      localMs: () => clock.nowMs() + setup.clockOffsetMs,
      stepWallClock(ms) {
        internals.wallOffsetMs += ms;
      },
      stalledUntilMs: () => internals.stalledUntilMs,
      start: () => start(internals),
      kill: () => kill(internals),
      stall(ms) {
        if (!internals.state || isStalled(internals)) return;
        internals.stalledUntilMs = clock.nowMs() + ms;
        clock.at(internals.stalledUntilMs, () => catchUp(internals));
      },
      handleEvent: (event) => handleEvent(internals, event),
      wake: () => handleEvent(internals, { type: 'wakeup' }),
      receive: (from, bytes) => handleEvent(internals, { type: 'datagram', from, bytes }),
      measure: () => measure(internals),
      openClient: (client) => handleEvent(internals, { type: 'client-opened', client }),
      closeClient: (client) => handleEvent(internals, { type: 'client-closed', client }),
      requestNode(client, fields, onReply) {
        if (!internals.state) {
          onReply(undefined);
          return;
        }
        internals.lastRequestId += 1;
        internals.replyCallbacks.set(internals.lastRequestId, onReply);
        const request = { ...fields, id: internals.lastRequestId };
        handleEvent(internals, { type: 'request', client, request });
      },
      send: (client, request) => handleEvent(internals, { type: 'request', client, request }),
      createJobReporter(client, job) {
        const { state, daemon } = internals;
        return (op) => {
          if (internals.state === state) daemon.send(client, { op, job });
        };
      },
    },
  };
  return internals.daemon;
}

/** The mutable state behind a `Daemon`. */
interface DaemonInternals {
  readonly setup: DaemonSetup;
  readonly daemon: Daemon;
  wallOffsetMs: number;
  /**
   * The epoch of the most recent start. An epoch is the daemon's start time, by which peers detect
   * a restart.
   */
  lastEpoch: number;
  state: DaemonState | undefined;
  /** The time of the next scheduled wakeup. */
  wakeupMs: number;
  stalledUntilMs: number;
  /** The number of load samples taken since the daemon last received one. */
  skippedSamples: number;
  /** Events that arrived during a stall. */
  backlog: DaemonEvent[];
  /** Callbacks of outstanding requests, by request ID. */
  replyCallbacks: Map<number, (reply: ControlReply | undefined) => void>;
  lastRequestId: number;
}

function start(internals: DaemonInternals): void {
  const { core, cluster, sample, authenticator } = internals.setup;
  const { policy = core.builtinPolicies['fresh']! } = internals.setup;
  // As in dshd, the epoch is the wall clock time, but always greater than the previous epoch.
  internals.lastEpoch = Math.max(internals.lastEpoch + 1, wallMs(internals));
  const options = {
    epoch: internals.lastEpoch,
    cluster,
    policy,
    dropAfterTicks: DROP_AFTER_TICKS,
    measurement: sample(),
    version: encodeVersion('1.2.3'),
    ...(authenticator && { authenticator }),
  };
  internals.state = core.createDaemonState(options, internals.daemon.localMs());
  handleEvent(internals, { type: 'client-opened', client: AGENT_CLIENT_ID });
}

function wallMs({ setup, wallOffsetMs }: DaemonInternals): number {
  return Math.round(START_OF_2026_MS + setup.clock.nowMs() + wallOffsetMs);
}

function kill(internals: DaemonInternals): void {
  const callbacks = [...internals.replyCallbacks.values()];
  internals.state = undefined;
  internals.wakeupMs = Infinity;
  internals.stalledUntilMs = 0;
  internals.backlog = [];
  internals.replyCallbacks.clear();
  for (const onReply of callbacks) onReply(undefined);
}

/**
 * Samples the load as dshd does: five times per second, or once per second while the daemon has no
 * jobs, reservations or recent requests.
 */
function measure(internals: DaemonInternals): void {
  const { state, setup, daemon } = internals;
  const measurement = setup.sample();
  // A late interval timer fires only once instead of catching up, so the samples that fall within a
  // stall are dropped.
  if (!state || isStalled(internals)) return;
  internals.skippedSamples += 1;
  const isIdle = !setup.core.isInUse(state, daemon.localMs());
  if (isIdle && internals.skippedSamples < IDLE_SAMPLE_DIVISOR) return;
  internals.skippedSamples = 0;
  handleEvent(internals, { type: 'measured', measurement, clockMs: wallMs(internals) });
}

function isStalled({ setup, stalledUntilMs }: DaemonInternals): boolean {
  return stalledUntilMs > setup.clock.nowMs();
}

/** Processes the events that were queued during a stall. */
function catchUp(internals: DaemonInternals): void {
  if (!internals.state || isStalled(internals)) return;
  const events = internals.backlog;
  internals.backlog = [];
  for (const event of events) handleEvent(internals, event);
  handleEvent(internals, { type: 'wakeup' });
}

function handleEvent(internals: DaemonInternals, event: DaemonEvent): void {
  const { state, daemon, setup, backlog } = internals;
  if (!state) return;
  if (isStalled(internals)) {
    if (event.type !== 'datagram' || backlog.length < BACKLOG_MAX) backlog.push(event);
    return;
  }
  const localMs = daemon.localMs();
  const effects = setup.core.step(state, event, localMs, setup.random);
  daemon.onStep?.(daemon, event, effects, localMs);
  for (const effect of effects) applyEffect(internals, effect);
  scheduleWakeup(internals);
  if (setup.core.needsLocks(state)) {
    handleEvent(internals, { type: 'locks-read', locks: setup.readLocks?.() ?? [] });
  }
}

function applyEffect({ setup, replyCallbacks }: DaemonInternals, effect: Effect): void {
  if (effect.type === 'send') {
    setup.send(effect.to, effect.bytes);
    return;
  }
  const { id, op } = effect.reply;
  // This is only a progress update; the final response follows.
  if (op === 'pending') return;
  const onReply = id === undefined ? undefined : replyCallbacks.get(id);
  if (!onReply) return;
  replyCallbacks.delete(id!);
  onReply(effect.reply);
}

function scheduleWakeup(internals: DaemonInternals): void {
  const { state, setup, daemon } = internals;
  if (!state) return;
  const dueMs = setup.core.nextWakeup(state) - setup.clockOffsetMs + TIMER_LATE_MS;
  if (dueMs >= internals.wakeupMs) return;
  internals.wakeupMs = dueMs;
  setup.clock.at(dueMs, () => {
    // Do nothing if this wakeup was superseded by one that is due earlier.
    if (internals.wakeupMs !== dueMs) return;
    internals.wakeupMs = Infinity;
    if (!internals.state) return;
    if (setup.core.nextWakeup(internals.state) <= daemon.localMs()) {
      handleEvent(internals, { type: 'wakeup' });
    } else {
      scheduleWakeup(internals);
    }
  });
}
