/**
 * Drives the daemon's state machine (`core/daemon/daemon.ts`, "the core"): feeds it one event at a time,
 * performs the resulting effects immediately, and maintains its single wakeup timer.
 */
import { poolOf } from '../core/cluster/cluster.ts';
import {
  createDaemonState,
  type DaemonOptions,
  type Effect,
  isInUse,
} from '../core/state/daemon-state.ts';
import {
  type DaemonEvent,
  knownNodes,
  needsLocks,
  needsSample,
  nextWakeup,
  step,
} from '../core/daemon/daemon.ts';
import { createHistory, sampleHistory, getHistory } from '../core/daemon/history.ts';
import type { ResourceLock } from '../core/state/resource-locks.ts';
import type { ControlReply } from '../core/wire/control.ts';
import type { NodeStatus } from '../core/wire/node-status.ts';
import type { HistoryResponse } from '../core/wire/web-api.ts';
import type { JobConstraints } from '../core/wire/constraints.ts';
import { createClock } from './clock.ts';

/**
 * A request from one of the daemon's TCP ports: --status-port, --best-port or --http-port. The core
 * responds synchronously.
 */
type PortRequest =
  | { readonly op: 'nodes' | 'jobs' | 'counters' }
  | { readonly op: 'best'; readonly constraints: JobConstraints }
  | { readonly op: 'explain'; readonly job: number };

/** The interface through which sockets, timers and the HTTP server reach the core. */
export interface Engine {
  dispatch(event: DaemonEvent): void;
  /** Processes a gossip packet, and returns whether it was valid and new. */
  receive(from: number | undefined, bytes: Uint8Array): boolean;
  /** Handles a request synchronously and returns the response. */
  request(request: PortRequest): ControlReply;
  knownNodes(): NodeStatus[];
  /**
   * Returns whether the daemon has unfinished jobs, or has recently received a placement-related
   * request. No placement depends on the load of a submit-only node.
   */
  needsCurrentLoad(): boolean;
  /** Records one point of load history. The history starts with the first call. */
  recordHistory(): void;
  /** Returns the history of a node or of the whole cluster, or undefined for an unknown node. */
  getHistory(node: string | undefined): HistoryResponse | undefined;
}

/** The functions that perform the core's effects. */
interface Outputs {
  send(to: number, bytes: Uint8Array): void;
  reply(client: number, reply: ControlReply): void;
}

interface EngineOptions extends DaemonOptions, Outputs {
  /** Returns the resource locks that are held in a pool of the local node. */
  readLocks(pool: string): readonly ResourceLock[];
  /** Handles the end of an idle period, that is, when `isInUse` changes from false to true. */
  onIdleEnd(): void;
  /** Dispatches a `measured` event before it returns. */
  sample(): void;
  /** Reserves the IDs up to the highest job ID so far, before any client sees it. */
  reserveJobIds(job: number): void;
}

/** The client ID for every `PortRequest`. IDs of control socket connections start at 1. */
const PORT_CLIENT = 0;

/** Creates the core's initial state and an engine that runs it in real time. */
export function createEngine(engineOptions: EngineOptions): Engine {
  const { send, reply, readLocks, onIdleEnd, sample, reserveJobIds, ...options } = engineOptions;
  const clock = createClock();
  const state = createDaemonState(options, clock());
  const history = createHistory(clock());
  const scheduleWakeup = createWakeupTimer(clock, () => dispatch({ type: 'wakeup' }));
  let wasInUse = false;

  function dispatch(event: DaemonEvent): ControlReply | undefined {
    const nowMs = clock();
    const effects = step(state, event, nowMs, Math.random);
    reserveJobIds(state.lastJobId);
    const response = performEffects(effects, { send, reply });

    const isInUseNow = isInUse(state, nowMs);
    if (isInUseNow && !wasInUse) onIdleEnd();
    wasInUse = isInUseNow;

    scheduleWakeup(nextWakeup(state));
    if (needsLocks(state)) {
      dispatch({ type: 'locks-read', locks: readLocks(poolOf(state.cluster.self)) });
    }
    if (needsSample(state)) sample();
    return response;
  }

  return {
    dispatch,
    receive(from, bytes) {
      const { packetsRefused } = state.counters;
      dispatch({ type: 'datagram', from, bytes });
      return state.counters.packetsRefused === packetsRefused;
    },
    request: (request) =>
      dispatch({ type: 'request', client: PORT_CLIENT, request: { ...request, id: 0 } })!,
    needsCurrentLoad: () => isInUse(state, clock()) && !state.cluster.self.isSubmitOnly,
    knownNodes: () => knownNodes(state, clock()),
    recordHistory: () => sampleHistory(history, state, clock()),
    getHistory: (node) =>
      node === undefined || state.roster.indexByName.has(node)
        ? getHistory(history, node, clock())
        : undefined,
  };
}

/** Performs the effects of one event. Returns the response to a `PortRequest`, if there is one. */
function performEffects(effects: readonly Effect[], outputs: Outputs): ControlReply | undefined {
  let portResponse: ControlReply | undefined;
  // Respond to clients before sending datagrams, because sending a single datagram takes as long
  // as the whole `step` call.
  for (const effect of effects) {
    if (effect.type !== 'reply') continue;
    if (effect.client === PORT_CLIENT) portResponse = effect.reply;
    else outputs.reply(effect.client, effect.reply);
  }
  for (const effect of effects) {
    if (effect.type !== 'reply') outputs.send(effect.to, effect.bytes);
  }
  return portResponse;
}

/**
 * Returns a function that schedules the next wakeup. It only ever moves the timer earlier, because
 * a spurious wakeup is cheaper than creating a new timer for each placement.
 */
function createWakeupTimer(clock: () => number, onWakeup: () => void): (wakeupMs: number) => void {
  let timer: NodeJS.Timeout | undefined;
  let dueMs = Infinity;

  function wake(): void {
    dueMs = Infinity;
    onWakeup();
  }

  return (wakeupMs) => {
    if (wakeupMs >= dueMs) return;
    dueMs = wakeupMs;
    clearTimeout(timer);
    // Add 1 ms, because a timer may fire that much early and the wakeup would have to be repeated.
    const delayMs = Math.max(0, dueMs - clock()) + 1;
    // If this process was stalled, the timer fires late, and responses from other nodes are already
    // queued. setImmediate lets the daemon read those responses before the wakeup.
    timer = setTimeout(() => setImmediate(wake), delayMs);
  };
}
