/** The `running` and `disconnected` phases, which last from START until the run ends. */
import { CANCEL_SIGNAL, SIGTERM, type FinalFrame } from '../wire/frame.ts';
import type { Phase, Run, Running } from './command-state.ts';
import { isRemote } from './placement.ts';
import { handleFailedStart } from './starting.ts';
import { fence, findLocalNeed, stop } from './stopping.ts';
import type { CommandEvent, Transition } from './transition.ts';

const SIGHUP = 1;
const SIGINT = 2;
const SIGQUIT = 3;

/**
 * How long each signal that asks for termination waits for the node to show that it is reachable.
 * The first two come from the keyboard, and must return the prompt within 2 s. The others wait
 * longer, so that a brief stall does not cost a job its chance to checkpoint.
 */
const signalTimeoutsMs = new Map([
  [SIGINT, 1300],
  [SIGQUIT, 1300],
  [SIGTERM, 5000],
  [SIGHUP, 5000],
  [CANCEL_SIGNAL, 5000],
]);

/** Handles an event while a runner has the command. */
export function stepRunning(transition: Transition, phase: Running, event: CommandEvent): Phase {
  const { run } = phase;
  if (event.type === 'started') return handleStart(transition, phase, event.pid);
  if (event.type === 'disconnected') return { name: 'disconnected', run };
  if (event.type === 'reconnected') return { name: 'running', run };
  if (event.type === 'signal') return handleSignal(transition, phase, event.signal);
  if (event.type === 'probe-failed') return cancel(transition, run, toSignaledFrame(event.signal));
  // Nobody is waiting for a detached job, so its real outcome matters more than its --timeout.
  if (event.type === 'timed-out' && transition.options.detached === undefined) {
    return cancel(transition, run, { type: 'timed-out' });
  }
  if (event.type === 'start-failed') return handleFailedStart(transition, run, event);
  if (event.type === 'ended') return handleFinalFrame(transition, run, event.frame);
  if (event.type !== 'connection-lost') return phase;
  const loss = { kind: event.type, reason: `connection lost: ${event.reason}` };
  return fence(transition, run, findLocalNeed(transition, run) ?? loss);
}

/** Returns true for a signal that cancels a command which it cannot reach. */
export function isTerminationSignal(signal: number): boolean {
  return signalTimeoutsMs.has(signal);
}

/** Returns the outcome of a command that such a signal has canceled. */
export function toSignaledFrame(signal: number): FinalFrame {
  return { type: 'signaled', signal: signal === CANCEL_SIGNAL ? SIGTERM : signal };
}

function handleStart({ history, effects }: Transition, phase: Running, pid: number): Phase {
  // Forward only the first STARTED, because this frame makes the client start reading its input.
  if (!history.hasStarted) effects.push({ type: 'reply', frame: { type: 'started', pid } });
  history.hasStarted = true;
  return { ...phase, run: { ...phase.run, pid } };
}

/**
 * Handles a termination signal by probing the node, or by canceling the command during an outage.
 * The signal is already on its way, but the user must not wait a whole lease for it to arrive.
 */
function handleSignal(transition: Transition, phase: Running, signal: number): Phase {
  const timeoutMs = signalTimeoutsMs.get(signal);
  if (timeoutMs === undefined) return phase;
  // A local shutdown kills ssh too, but a new login lets the command save its state.
  if (phase.name === 'disconnected' && !transition.observed.isShuttingDown) {
    return cancel(transition, phase.run, toSignaledFrame(signal));
  }
  transition.effects.push({ type: 'probe', signal, timeoutMs });
  return phase;
}

/** Gives up on a command whose node is unreachable. `frame` takes the place of its own outcome. */
function cancel(transition: Transition, run: Run, frame: FinalFrame): Phase {
  transition.effects.push({ type: 'kill' });
  return fence(transition, run, { kind: 'canceled', frame });
}

function handleFinalFrame(transition: Transition, run: Run, frame: FinalFrame): Phase {
  if (frame.type === 'failed' && frame.reason === 'no-directory') {
    return handleMissingFiles(transition, run, frame.message);
  }
  // The runner could not lock the job's resources, or an outage has delayed START.
  if (frame.type === 'failed' && frame.reason === 'no-node') {
    return handleFailedStart(transition, run, { kind: 'rejected', reason: frame.message });
  }
  return stop(transition, run, frame);
}

/**
 * Handles a run that could not access the caller's files. The node's mounts may have changed since
 * they were compared, so it gets one more chance.
 */
function handleMissingFiles(transition: Transition, run: Run, reason: string): Phase {
  const { options, observed, effects } = transition;
  const { placement, hasFreshMounts } = run;
  if (
    !isRemote(placement) ||
    options.files !== 'mount' ||
    hasFreshMounts ||
    observed.replayObstacle
  ) {
    return handleFailedStart(transition, run, { kind: 'files-unavailable', reason });
  }
  effects.push({ type: 'prepare-again', placement });
  return { name: 'starting', attempt: { placement, hasFreshMounts: true } };
}
