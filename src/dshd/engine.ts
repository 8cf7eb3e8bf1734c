/** Runs the core: feeds it one event at a time, performs the effects at once, and keeps one timer. */
import {
  createDaemonState,
  type DaemonOptions,
  type Effect,
  isInUse,
} from '../core/daemon-state.ts';
import { type DaemonEvent, knownNodes, nextWakeup, step } from '../core/daemon.ts';
import { createHistory, type History, noteHistory, tellHistory } from '../core/history.ts';
import type { ControlReply, NodeView } from '../core/wire/control.ts';
import type { HistoryAnswer } from '../core/wire/web-api.ts';
import type { Wishes } from '../core/wire/constraints.ts';
import { createClock } from './clock.ts';

/** What the TCP ports ask. The core answers within the same step. */
type PortRequest =
  | { readonly op: 'nodes' | 'jobs' | 'counters' }
  | { readonly op: 'best'; readonly wishes: Wishes }
  | { readonly op: 'explain'; readonly job: number };

export interface Engine {
  feed(event: DaemonEvent): void;
  /** Returns whether the packet was valid and new. */
  receive(from: number | undefined, bytes: Uint8Array): boolean;
  ask(request: PortRequest): ControlReply;
  knownNodes(): NodeView[];
  /** Whether a job runs, or a client here or elsewhere has recently asked for a node. */
  isInUse(): boolean;
  /** Adds a tick to the history, which begins with the first call. */
  noteHistory(): void;
  /** The history of a node or of the whole cluster; undefined if the node does not exist. */
  tellHistory(node: string | undefined): HistoryAnswer | undefined;
  close(): void;
}

interface EngineOptions extends DaemonOptions {
  perform(effect: Effect): void;
  /** Called for the first request after a time without any. */
  onUse(): void;
}

/** The client number of all TCP ports; connections to the local socket start at 1. */
const PORT_CLIENT = 0;

export function createEngine({ perform, onUse, ...options }: EngineOptions): Engine {
  const clock = createClock();
  const state = createDaemonState(options, clock());
  let wasInUse = false;
  let timer: NodeJS.Timeout | undefined;
  let dueMs = Infinity;
  let closed = false;
  let past: History | undefined;

  function feed(event: DaemonEvent): ControlReply | undefined {
    if (closed) return undefined;
    const nowMs = clock();
    const effects = step(state, event, nowMs, Math.random);
    let answer: ControlReply | undefined;
    // Answer the client first: sending a datagram takes as long as the whole step of the core.
    for (const effect of effects) {
      if (effect.type !== 'reply') continue;
      if (effect.client === PORT_CLIENT) answer = effect.reply;
      else perform(effect);
    }
    for (const effect of effects) if (effect.type !== 'reply') perform(effect);
    const isUsed = isInUse(state, nowMs);
    if (isUsed && !wasInUse) onUse();
    wasInUse = isUsed;
    planWakeup();
    return answer;
  }

  /** An early wakeup does no harm, and costs less than a new timer for each choice. */
  function planWakeup(): void {
    const wakeupMs = nextWakeup(state);
    if (wakeupMs >= dueMs) return;
    dueMs = wakeupMs;
    clearTimeout(timer);
    const wake = (): void => {
      dueMs = Infinity;
      feed({ type: 'wakeup' });
    };
    // A timer may fire a millisecond early, and then the wakeup would have to be repeated. If this process was held
    // up, the timer is late, and the answers of other nodes are there: they are read before an immediate runs.
    timer = setTimeout(() => setImmediate(wake), Math.max(0, dueMs - clock()) + 1);
  }

  /** Starts a new history when the cluster file changes, based on the old one. */
  function history(): History {
    if (past?.roster !== state.roster) past = createHistory(state.roster, clock(), past);
    return past;
  }

  return {
    feed: (event) => void feed(event),
    receive(from, bytes) {
      const { packetsRefused } = state.counters;
      feed({ type: 'datagram', from, bytes });
      return state.counters.packetsRefused === packetsRefused;
    },
    ask: (request) =>
      feed({ type: 'request', client: PORT_CLIENT, request: { ...request, id: 0 } }) ?? {
        op: 'error',
        reason: 'dshd is shutting down',
      },
    isInUse: () => isInUse(state, clock()),
    knownNodes: () => knownNodes(state, clock()),
    noteHistory: () => noteHistory(history(), state, clock()),
    tellHistory: (node) => tellHistory(history(), node, clock()),
    close() {
      closed = true;
      clearTimeout(timer);
    },
  };
}
