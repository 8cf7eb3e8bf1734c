/**
 * Decides whether a command that may have run is run again. With --retry, the user vouches for the
 * command's files. A recipe command is rerun only if dsh can undo all that it has done to them. If
 * it was lost, it must not have made a connection or taken a lock either.
 */
import type { FinalFrame } from '../wire/frame.ts';
import type { Loss, Phase, Run } from './command-state.ts';
import { describeFence, type Fence } from './fence.ts';
import { startLocally } from './placing.ts';
import { describeUnknownOutcome, finish, show, type Transition } from './transition.ts';

const sideEffectClauses = {
  connected: 'it had made a network connection',
  locked: 'it had taken a lock',
  unknown: 'that node cannot report whether it had made a network connection',
};

interface LostRun {
  readonly run: Run;
  readonly cause: Loss;
  /** The result of fencing the run, or undefined without file forwarding. */
  readonly fence: Fence | undefined;
}

/** Releases the node of a fenced run, and then retries the command, rolls it back or gives up. */
export function handleLoss(transition: Transition, lost: LostRun): Phase {
  const { options, history, effects } = transition;
  const { run, cause, fence } = lost;
  const needsLocal = cause.kind === 'needs-local';
  const message = `no outcome from ${run.placement.node}: ${cause.kind}`;
  effects.push({ type: 'log', level: 'warn', message });
  effects.push({ type: 'release', outcome: needsLocal ? 'canceled' : 'lost' });

  if (options.isWarmUp) return giveUp(transition, lost);
  if (needsLocal) {
    effects.push({ type: 'reply', frame: { type: 'needs-local' } });
  } else if (run.isLast || history.lostRuns.length >= options.retries) {
    return giveUp(transition, lost);
  }

  const obstacle = findObstacle(transition, lost);
  if (obstacle !== undefined) return giveUp(transition, lost, obstacle);
  if (!options.isRecipe) return retry(transition, lost);
  effects.push({ type: 'roll-back' });
  return { name: 'stopping', run, awaits: 'rollback', cause, fence: fence! };
}

/** Returns why the command must not run again, or undefined. */
function findObstacle(
  { options, observed }: Transition,
  { run, cause, fence }: LostRun,
): string | undefined {
  if (options.retries === 0) return 'DSH_NO_RERUN is set';
  const obstacle = observed.replayObstacle ?? observed.outputObstacle;
  if (obstacle !== undefined) return obstacle;
  if (fence?.isComplete === false) return 'its files are still in use';
  if (!options.isRecipe) return undefined;
  if (!fence || run.unobservedDirectory !== undefined) {
    return `dsh cannot tell what it has changed in ${run.unobservedDirectory ?? options.directory}, which is not forwarded`;
  }
  if (!fence.journal.ok) return fence.journal.reason;
  if (cause.kind === 'needs-local') return undefined;
  return observed.sideEffect && sideEffectClauses[observed.sideEffect];
}

/** Runs the command again: on the local node if it needs that, and otherwise on any other. */
export function retry(transition: Transition, lost: LostRun): Phase {
  const { observed, history, effects } = transition;
  const { run, cause } = lost;
  const summary = `${run.placement.node}: ${cause.reason}`;
  history.failure = toLostFrame(lost);
  history.lostRuns = [...history.lostRuns, run];
  effects.push({ type: 'log', level: 'info', message: `retry ${history.lostRuns.length}` });

  if (cause.kind === 'needs-local') {
    const caveat = observed.sideEffect
      ? `, although ${sideEffectClauses[observed.sideEffect]}`
      : '';
    show(transition, 'notice', `${summary}; rerunning it locally${caveat}`);
    return startLocally(transition);
  }

  show(transition, 'notice', `${summary}; retrying the command`);
  const lostNodes = history.lostRuns.map(({ placement }) => placement.node);
  effects.push({ type: 'requeue', lostNodes });
  return { name: 'placing' };
}

/** Reports the command as lost. make then deletes its target, which may be incomplete. */
export function giveUp(transition: Transition, lost: LostRun, obstacle?: string): Phase {
  transition.effects.push({ type: 'log', level: 'error', message: 'lost, and not retried' });
  return finish(transition, toLostFrame(lost, obstacle));
}

function toLostFrame(lost: LostRun, obstacle?: string): Extract<FinalFrame, { type: 'lost' }> {
  return { type: 'lost', pid: lost.run.pid, message: describeLoss(lost, obstacle) };
}

function describeLoss({ run, cause, fence }: LostRun, obstacle?: string): string {
  const summary = `${run.placement.node}: ${cause.reason}`;
  if (cause.kind === 'needs-local') {
    if (obstacle === undefined) return summary;
    return `${summary}; the recipe was not rerun locally because ${obstacle}; set DSH_LOCAL=1 in its environment or command to keep it local`;
  }
  const outcome = cause.kind === 'lost' ? summary : describeUnknownOutcome(summary, run.pid);
  const explanation = obstacle === undefined ? '' : `; it was not rerun because ${obstacle}`;
  return `${outcome}${explanation}${describeFence(fence)}`;
}
