/** The `stopping` phase: closes or fences the files of a run, and determines the exit status. */
import { exitStatuses } from '../outcome.ts';
import type { FinalFrame } from '../wire/frame.ts';
import type { Loss, Phase, Run, Stopping, Termination } from './command-state.ts';
import { describeFence, type Fence } from './fence.ts';
import { isRemote } from './placement.ts';
import { giveUp, handleLoss, retry } from './retry.ts';
import { type CommandEvent, finish, show, type Transition } from './transition.ts';

const SIGILL = 4;
/** The reason for rerunning a program that was probably built for the local CPU, as by -march=native. */
const ILLEGAL_INSTRUCTION = 'the command executed an illegal instruction';
/** How long a fence waits for a local disk. ^C during an outage must return the prompt within 2 s. */
const fenceTimeoutsMs = { canceled: 400, killed: 1000, lost: 10_000 };
/** The longest delay that a timer accepts, about 25 days. */
const UNLIMITED_TIMEOUT_MS = 2 ** 31 - 1;

/** Handles an event while the files of a run are being closed, fenced or restored. */
export function stepStopping(transition: Transition, phase: Stopping, event: CommandEvent): Phase {
  const { run } = phase;
  if (phase.awaits === 'fence') {
    if (event.type === 'fenced') return handleFence(transition, run, phase.cause, event.fence);
    return phase;
  }
  if (phase.awaits === 'rollback') {
    if (event.type === 'rolled-back') return retry(transition, phase);
    if (event.type === 'rollback-failed') return giveUp(transition, phase, event.reason);
    return phase;
  }
  if (event.type === 'closed') return handleClose(transition, run, phase.frame, event.hints);
  if (event.type !== 'close-failed') return phase;
  const reason = `file forwarding failed: ${event.reason}`;
  return fence(transition, run, findLocalNeed(transition, run) ?? { kind: 'lost', reason });
}

/** Concludes a run whose final frame has arrived. */
export function stop(transition: Transition, run: Run, frame: FinalFrame): Phase {
  const need = findLocalNeed(transition, run, frame);
  if (need) return fence(transition, run, need);
  if (frame.type === 'lost') return fence(transition, run, { kind: 'lost', reason: frame.message });
  if (!run.forwardsFiles) return report(transition, run, frame);
  if (frame.type === 'signaled' || frame.type === 'timed-out') {
    return fence(transition, run, { kind: 'killed', frame });
  }
  return closeFiles(transition, run, frame);
}

/**
 * Returns why a remote recipe command must run again on the local node to get the result that make
 * would get, or undefined.
 */
export function findLocalNeed(
  { options, observed }: Transition,
  run: Run,
  frame?: FinalFrame,
): Loss | undefined {
  if (!options.isRecipe || !isRemote(run.placement)) return undefined;
  if (observed.refusal !== undefined) return { kind: 'needs-local', reason: observed.refusal };
  const isIllegal =
    (frame?.type === 'signaled' && frame.signal === SIGILL) ||
    (frame?.type === 'exited' && frame.status === 128 + SIGILL);
  return isIllegal ? { kind: 'needs-local', reason: ILLEGAL_INSTRUCTION } : undefined;
}

/** Makes sure that a run changes no more files, before anyone learns that it has ended. */
export function fence(
  { options, effects }: Transition,
  run: Run,
  cause: Termination | Loss,
): Phase {
  // A detached job is retried as soon as it is reported as lost, so it must wait for any disk.
  const lostMs = options.detached === undefined ? fenceTimeoutsMs.lost : UNLIMITED_TIMEOUT_MS;
  const timeoutMs = 'frame' in cause ? fenceTimeoutsMs[cause.kind] : lostMs;
  effects.push({ type: 'fence', timeoutMs });
  return { name: 'stopping', run, awaits: 'fence', cause };
}

function handleFence(
  transition: Transition,
  run: Run,
  cause: Termination | Loss,
  result: Fence | undefined,
): Phase {
  if ('reason' in cause) return handleLoss(transition, { run, cause, fence: result });
  const details = describeFence(result);
  if (cause.kind === 'killed') {
    if (result?.isComplete === false) show(transition, 'error', `the command was killed${details}`);
    return closeFiles(transition, run, cause.frame);
  }
  const consequence =
    cause.frame.type === 'timed-out'
      ? '--timeout has expired, and the outcome of the command is unknown'
      : 'the command will be stopped when it does, or when its lease expires';
  show(transition, 'error', `${run.placement.node} is not responding; ${consequence}${details}`);
  return report(transition, run, cause.frame);
}

function closeFiles({ effects }: Transition, run: Run, frame: FinalFrame): Phase {
  effects.push({ type: 'close-files', hasSucceeded: isSuccess(frame) });
  return { name: 'stopping', run, awaits: 'close', frame };
}

function handleClose(
  transition: Transition,
  run: Run,
  frame: FinalFrame,
  hints: readonly string[],
): Phase {
  if (!isSuccess(frame)) {
    for (const hint of hints) show(transition, 'notice', hint);
  }
  // A refusal may arrive while the files are being closed.
  const need = findLocalNeed(transition, run);
  if (need) return fence(transition, run, need);
  // A command whose write was lost must not appear to have succeeded.
  const hidesFailure = run.hasFileFailure && isSuccess(frame);
  const status = transition.options.files === 'sync' ? exitStatuses.incoherent : 1;
  return report(transition, run, hidesFailure ? { type: 'exited', status } : frame);
}

function report(transition: Transition, { placement: { node } }: Run, frame: FinalFrame): Phase {
  const outcome =
    frame.type === 'failed' ? { ...frame, message: `${node}: ${frame.message}` } : frame;
  const finished = finish(transition, outcome);
  transition.effects.push({ type: 'release', outcome });
  return finished;
}

function isSuccess(frame: FinalFrame): boolean {
  return frame.type === 'exited' && frame.status === 0;
}
