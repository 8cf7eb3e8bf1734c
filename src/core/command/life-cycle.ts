/**
 * The life cycle of one command, as a pure state machine. It decides on retries, reruns, fallbacks
 * and the outcome, and `src/agent/command` performs its effects.
 *
 *                             disconnected ───┐
 *                                  ▲▼         ▼
 *     placing ──▶ starting ──▶ running ──▶ stopping ──▶ finished
 *        ▲───────────┴────────────┘           │
 *        │       did not start                │
 *        └────────────────────────────────────┘
 *            lost, fenced and safe to repeat
 *
 * Until START is sent, the command has not run, so it can always be placed again. After that, only
 * `retry.ts` permits another attempt. Any phase can lead straight to `finished`, which means that
 * the client needs nothing more: it has the outcome, runs the command itself, or is gone.
 */
import type { FinalFrame } from '../wire/frame.ts';
import type { LifeCycleOptions, CommandState, Phase } from './command-state.ts';
import { stepPlacing } from './placing.ts';
import { isTerminationSignal, stepRunning, toSignaledFrame } from './running.ts';
import { stepStarting } from './starting.ts';
import { stepStopping } from './stopping.ts';
import {
  type CommandEffect,
  type CommandEvent,
  describeUnknownOutcome,
  finish,
  type Observations,
  type Transition,
} from './transition.ts';

/** Returns the state after `event`, and the effects to perform. Does not modify its arguments. */
export function stepCommand(
  { options, phase, history }: CommandState,
  event: CommandEvent,
  observed: Observations,
): { state: CommandState; effects: readonly CommandEffect[] } {
  const transition: Transition = { options, observed, history: { ...history }, effects: [] };
  const next = handleEvent(transition, phase, event);
  const state = { options, phase: next, history: transition.history };
  return { state, effects: transition.effects };
}

/** Returns the state of a new command, which waits for `admitted`, `invalid` or `kept-local`. */
export function createCommandState(options: LifeCycleOptions): CommandState {
  const history = {
    triedNodes: [],
    skippedNodes: [],
    lostRuns: [],
    failedStarts: 0,
    rejections: 0,
    hasStarted: false,
  };
  return { options, phase: { name: 'placing' }, history };
}

function handleEvent(transition: Transition, phase: Phase, event: CommandEvent): Phase {
  if (event.type === 'client-closed') return abort(transition, phase);
  if (phase.name === 'finished') return stepFinished(transition, phase, event);
  const outcome = findInterruption(transition, phase, event);
  if (outcome) return abort(transition, phase, outcome);
  if (phase.name === 'placing') return stepPlacing(transition, phase, event);
  if (phase.name === 'starting') return stepStarting(transition, phase, event);
  if (event.type === 'file-failed') {
    return { ...phase, run: { ...phase.run, hasFileFailure: true } };
  }
  if (phase.name === 'stopping') return stepStopping(transition, phase, event);
  return stepRunning(transition, phase, event);
}

/** Terminates the command, wherever it is, and releases all that it holds. */
function abort(transition: Transition, { name }: Phase, frame?: FinalFrame): Phase {
  const { observed, effects } = transition;
  // For a command that the client runs itself, a disconnect is a normal exit.
  const isCanceled = name === 'running' || name === 'disconnected' || observed.isTransferring;
  effects.push({ type: 'release-slot' });
  effects.push({ type: 'release', outcome: isCanceled ? 'canceled' : undefined });
  if (frame) return finish(transition, frame);
  return { name: 'finished' };
}

function stepFinished(transition: Transition, phase: Phase, event: CommandEvent): Phase {
  if (event.type === 'agent-stopped') return abort(transition, phase);
  if (event.type === 'ended') transition.effects.push({ type: 'release', outcome: event.frame });
  // These were requested before the command was aborted.
  if (event.type === 'placed' || event.type === 'prepared') {
    transition.effects.push({ type: 'release' });
  }
  return phase;
}

/**
 * Returns the outcome if `event` ends the command at once. A command that may have run is reported
 * as lost, because `failed` would promise that running it again is safe.
 */
function findInterruption(
  transition: Transition,
  phase: Phase,
  event: CommandEvent,
): FinalFrame | undefined {
  const run = 'run' in phase ? phase.run : transition.history.lostRuns.at(-1);
  const pid = run?.pid ?? 0;
  const toLost = (cause: string) =>
    ({ type: 'lost', pid, message: describeUnknownOutcome(cause, pid) }) as const;
  if (event.type === 'agent-failed') {
    return { type: 'lost', pid, message: `the agent failed: ${event.reason}` };
  }
  if (event.type === 'agent-stopped') {
    if (run) return toLost(`${run.placement.node}: ${event.reason}`);
    return { type: 'failed', reason: 'no-node', message: event.reason };
  }
  if (event.type === 'input-overflowed') {
    if (run) return toLost('too much input arrived before the retry');
    const message = 'the client sent too much data before the command started';
    return { type: 'failed', reason: 'bad-request', message };
  }
  if (event.type !== 'signal' || !isTerminationSignal(event.signal)) return undefined;
  return isCancelable(transition, phase) ? toSignaledFrame(event.signal) : undefined;
}

/**
 * Returns whether the user is waiting for another attempt or for a transfer, so that no process can
 * react to a signal. A signal that precedes the first attempt is delivered to that attempt.
 */
function isCancelable({ history, observed }: Transition, phase: Phase): boolean {
  if (phase.name === 'placing' || phase.name === 'starting') {
    return history.failedStarts > 0 || history.lostRuns.length > 0;
  }
  if (phase.name !== 'stopping') return false;
  if (phase.awaits === 'close') return observed.isTransferring === true;
  return 'reason' in phase.cause;
}
