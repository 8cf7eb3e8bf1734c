/**
 * One daemon in virtual time: the core's state machine, its timer, clocks and clients. It can be
 * killed, restarted, and stalled as on a busy machine.
 */
import type { Cluster } from '../../src/core/cluster/cluster.ts';
import type { DaemonState, Effect, Measurement } from '../../src/core/daemon-state.ts';
import type { DaemonEvent } from '../../src/core/daemon.ts';
import { type Authenticator, encodeVersion } from '../../src/core/wire/packet.ts';
import type { Policy } from '../../src/core/placement/cost.ts';
import type { ControlReply } from '../../src/core/wire/control.ts';
import type { ControlRequest } from '../../src/core/wire/control-request.ts';
import type { Agenda } from './clock.ts';
import type * as shippedCore from './core.ts';
import type { Random } from './random.ts';

export type Core = typeof shippedCore;

/** The default of dshd. */
const MAX_LOOPS = 5;

interface DaemonSetup {
  readonly core: Core;
  readonly agenda: Agenda;
  readonly random: Random;
  readonly cluster: Cluster;
  /** What the daemon's monotonic clock is ahead of the agenda. */
  readonly clockOffsetMs: number;
  readonly policy?: Policy;
  readonly authenticator?: Authenticator | undefined;
  sample(): Measurement;
  send(to: number, bytes: Uint8Array): void;
}

/** Called after each step, for traces and checks. `localMs` is the daemon's own clock. */
export type StepObserver = (
  daemon: Daemon,
  event: DaemonEvent,
  effects: readonly Effect[],
  localMs: number,
) => void;

export interface Daemon {
  readonly node: Cluster['self'];
  /** Undefined: the daemon does not run. */
  state(): DaemonState | undefined;
  start(): void;
  kill(): void;
  /** Stalls the daemon for this long; events wait meanwhile. */
  stall(ms: number): void;
  /** When the present or last stall ends. */
  stalledUntilMs(): number;
  feed(event: DaemonEvent): void;
  /** Makes the daemon do what is due by now; an early wakeup does no harm. */
  wake(): void;
  datagram(from: number | undefined, bytes: Uint8Array): void;
  measure(): void;
  openClient(client: number): void;
  closeClient(client: number): void;
  /** Asks for a node; undefined: the daemon died before it answered. */
  ask(
    client: number,
    request: NodeRequest,
    answered: (reply: ControlReply | undefined) => void,
  ): void;
  tell(client: number, request: ControlRequest): void;
  /**
   * Returns what tells of a job that this daemon has just placed. After a restart it does nothing: the daemon
   * then does not know the job, and reuses its number.
   */
  reportOn(client: number, job: number): (op: 'started' | 'ended' | 'unreachable') => void;
  /** The daemon's monotonic clock, which starts at an arbitrary value. */
  localMs(): number;
  /** Changes the wall clock by `ms`. */
  stepClock(ms: number): void;
  observe: StepObserver | undefined;
}

type NodeRequest =
  Extract<ControlRequest, { readonly op: 'place' | 'best' }> extends infer R
    ? R extends unknown
      ? Omit<R, 'id'>
      : never
    : never;

/** The client id of the user's agent, which stays connected as long as the daemon runs. */
export const AGENT = 1;

/**
 * How many packets the kernel keeps for an unread socket: net.core.rmem_default over an skb's
 * size.
 */
const BACKLOG_MAX = 256;
/** While the daemon is not in use, one in this many samples is taken. */
const IDLE_SAMPLES = 5;
/** dshd's timer fires up to a millisecond late. */
const TIMER_LATE_MS = 1;
export const START_OF_2026_MS = 1_767_225_600_000;

export function createDaemon(setup: DaemonSetup): Daemon {
  const { agenda } = setup;
  const instance: Instance = {
    setup,
    wallOffsetMs: 0,
    lastEpoch: 0,
    state: undefined,
    plannedMs: Infinity,
    stalledUntilMs: 0,
    skippedSamples: 0,
    backlog: [],
    waiting: new Map(),
    lastId: 0,
    daemon: {
      node: setup.cluster.self,
      observe: undefined,
      state: () => instance.state,
      localMs: () => agenda.nowMs() + setup.clockOffsetMs,
      stepClock: (ms) => void (instance.wallOffsetMs += ms),
      stalledUntilMs: () => instance.stalledUntilMs,
      start: () => start(instance),
      kill: () => kill(instance),
      stall(ms) {
        if (!instance.state || isStalled(instance)) return;
        instance.stalledUntilMs = agenda.nowMs() + ms;
        agenda.at(instance.stalledUntilMs, () => catchUp(instance));
      },
      feed: (event) => feed(instance, event),
      wake: () => feed(instance, { type: 'wakeup' }),
      datagram: (from, bytes) => feed(instance, { type: 'datagram', from, bytes }),
      measure: () => measure(instance),
      openClient: (client) => feed(instance, { type: 'client-opened', client }),
      closeClient: (client) => feed(instance, { type: 'client-closed', client }),
      ask(client, question, answered) {
        if (!instance.state) {
          answered(undefined);
          return;
        }
        instance.lastId += 1;
        instance.waiting.set(instance.lastId, answered);
        const request = { ...question, id: instance.lastId };
        feed(instance, { type: 'request', client, request });
      },
      tell: (client, request) => feed(instance, { type: 'request', client, request }),
      reportOn(client, job) {
        const { state, daemon } = instance;
        return (op) => {
          if (instance.state === state) daemon.tell(client, { op, job });
        };
      },
    },
  };
  return instance.daemon;
}

interface Instance {
  readonly setup: DaemonSetup;
  readonly daemon: Daemon;
  wallOffsetMs: number;
  lastEpoch: number;
  state: DaemonState | undefined;
  /** When the next wakeup is planned. */
  plannedMs: number;
  stalledUntilMs: number;
  skippedSamples: number;
  /** Events that came during a stall. */
  backlog: DaemonEvent[];
  /** Unanswered questions by id. */
  waiting: Map<number, (reply: ControlReply | undefined) => void>;
  lastId: number;
}

function start(instance: Instance): void {
  const { core, cluster, sample, authenticator } = instance.setup;
  const { policy = core.builtinPolicies['fresh']! } = instance.setup;
  // As in dshd: the wall clock, but always higher than at an earlier start.
  instance.lastEpoch = Math.max(instance.lastEpoch + 1, wallMs(instance));
  const options = {
    epoch: instance.lastEpoch,
    cluster,
    policy,
    maxLoops: MAX_LOOPS,
    measurement: sample(),
    version: encodeVersion('1.2.3'),
    ...(authenticator && { authenticator }),
  };
  instance.state = core.createDaemonState(options, instance.daemon.localMs());
  feed(instance, { type: 'client-opened', client: AGENT });
}

function wallMs({ setup, wallOffsetMs }: Instance): number {
  return Math.round(START_OF_2026_MS + setup.agenda.nowMs() + wallOffsetMs);
}

function kill(instance: Instance): void {
  const cutOff = [...instance.waiting.values()];
  instance.state = undefined;
  instance.plannedMs = Infinity;
  instance.stalledUntilMs = 0;
  instance.backlog = [];
  instance.waiting.clear();
  for (const answered of cutOff) answered(undefined);
}

/** As in dshd: five times a second, or once a second while nobody asks for nodes. */
function measure(instance: Instance): void {
  const { state, setup, daemon } = instance;
  const measurement = setup.sample();
  // A late interval timer fires only once, and reads the values of that moment.
  if (!state || isStalled(instance)) return;
  instance.skippedSamples += 1;
  const isIdle = !setup.core.isInUse(state, daemon.localMs());
  if (isIdle && instance.skippedSamples < IDLE_SAMPLES) return;
  instance.skippedSamples = 0;
  feed(instance, { type: 'measured', measurement, clockMs: wallMs(instance) });
}

function isStalled({ setup, stalledUntilMs }: Instance): boolean {
  return stalledUntilMs > setup.agenda.nowMs();
}

function catchUp(instance: Instance): void {
  if (!instance.state || isStalled(instance)) return;
  const events = instance.backlog;
  instance.backlog = [];
  for (const event of events) feed(instance, event);
  feed(instance, { type: 'wakeup' });
}

function feed(instance: Instance, event: DaemonEvent): void {
  const { state, daemon, setup, backlog } = instance;
  if (!state) return;
  if (isStalled(instance)) {
    if (event.type !== 'datagram' || backlog.length < BACKLOG_MAX) backlog.push(event);
    return;
  }
  const localMs = daemon.localMs();
  const effects = setup.core.step(state, event, localMs, setup.random);
  daemon.observe?.(daemon, event, effects, localMs);
  for (const effect of effects) perform(instance, effect);
  planWakeup(instance);
}

function perform({ setup, waiting }: Instance, effect: Effect): void {
  if (effect.type === 'send') {
    setup.send(effect.to, effect.bytes);
    return;
  }
  const { id, op } = effect.reply;
  // More will follow.
  if (op === 'waiting') return;
  const answered = id === undefined ? undefined : waiting.get(id);
  if (!answered) return;
  waiting.delete(id!);
  answered(effect.reply);
}

function planWakeup(instance: Instance): void {
  const { state, setup, daemon } = instance;
  if (!state) return;
  const dueMs = setup.core.nextWakeup(state) - setup.clockOffsetMs + TIMER_LATE_MS;
  if (dueMs >= instance.plannedMs) return;
  instance.plannedMs = dueMs;
  setup.agenda.at(dueMs, () => {
    // An earlier wakeup has replaced this one.
    if (instance.plannedMs !== dueMs) return;
    instance.plannedMs = Infinity;
    if (!instance.state) return;
    if (setup.core.nextWakeup(instance.state) <= daemon.localMs())
      feed(instance, { type: 'wakeup' });
    else planWakeup(instance);
  });
}
