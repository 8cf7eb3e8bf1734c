/** The `starting` phase, and what follows an attempt that did not start the command. */
import type { AttemptState, Phase, StartFailure, Starting } from './command-state.ts';
import { requestNode, runInClient } from './placing.ts';
import { type CommandEvent, finish, type Transition } from './transition.ts';

/**
 * The number of rejections after which a job that does not queue gives up on each node that rejects
 * it.
 */
const REJECTIONS_MAX = 3;

/** Handles an event while the node is being prepared, or the client is taking a lock. */
export function stepStarting(transition: Transition, phase: Starting, event: CommandEvent): Phase {
  const { attempt } = phase;
  if (event.type === 'start-failed') return handleFailedStart(transition, attempt, event);
  if (event.type === 'prepared') {
    const { forwardsFiles, unobservedDirectory } = event;
    transition.effects.push({ type: 'launch' });
    return { name: 'running', run: { ...attempt, pid: 0, forwardsFiles, unobservedDirectory } };
  }
  if (event.type !== 'lock-result' || attempt.placement.kind !== 'client') return phase;
  if (event.isAcquired === 1) return runInClient(transition, attempt.placement.node);
  const reason = 'other jobs hold the requested CPUs or memory';
  return handleFailedStart(transition, attempt, { kind: 'rejected', reason });
}

const failureReasonsByKind = {
  unreachable: 'no-node',
  rejected: 'no-node',
  'files-unavailable': 'no-directory',
  unforwardable: 'unforwardable',
  refused: 'bad-request',
} as const;

/** Releases the attempt's node, and places the command again if that is possible. */
export function handleFailedStart(
  transition: Transition,
  { placement: { node }, isLast }: AttemptState,
  { kind, reason, isFinal }: StartFailure,
): Phase {
  const { options, observed, history, effects } = transition;
  effects.push({ type: 'log', level: 'warn', message: `did not start on ${node}: ${kind}` });
  effects.push({ type: 'release', outcome: kind === 'unreachable' ? kind : 'not started' });
  history.failedStarts += 1;

  const message = `${node}: ${reason}`;
  const notStarted = { type: 'failed', reason: failureReasonsByKind[kind], message } as const;
  // If an earlier attempt was lost, the outcome stays unknown.
  const failure = history.failure?.type === 'lost' ? history.failure : notStarted;
  // Input or a signal that was sent to this attempt would never reach the next one.
  if (isLast || isFinal || observed.replayObstacle !== undefined) {
    return finish(transition, failure);
  }
  if (kind === 'rejected' && options.wait) return pause(transition, node);

  history.failure = failure;
  if (options.verbosity > 0) history.failureNotice = `${message}; trying another node`;
  if (kind !== 'rejected') return requestNode(transition);
  history.rejections += 1;
  if (history.rejections < REJECTIONS_MAX) return pause(transition, node);
  return requestNode(transition);
}

/** Waits after a rejection. Nothing is wrong with the node, so it stays eligible. */
function pause({ history, effects }: Transition, node: string): Phase {
  history.triedNodes = history.triedNodes.filter((each) => each !== node);
  effects.push({ type: 'pause' });
  return { name: 'placing' };
}
