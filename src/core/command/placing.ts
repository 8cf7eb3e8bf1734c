/** The `placing` phase: which nodes a command asks for, and what it does when none is left. */
import type { AttemptState, Phase, Placing } from './command-state.ts';
import { type ChosenNode, isRemote, type Refusal } from './placement.ts';
import { type CommandEvent, finish, show, type Transition } from './transition.ts';

/** Handles an event while the command is waiting for a node. */
export function stepPlacing(transition: Transition, phase: Placing, event: CommandEvent): Phase {
  const { options, history } = transition;
  if (event.type === 'kept-local') return startLocally(transition);
  if (event.type === 'invalid') {
    return finish(transition, { type: 'failed', reason: 'bad-request', message: event.reason });
  }
  if (event.type === 'resumed') return requestNode(transition);
  if (event.type === 'admitted') {
    history.skippedNodes = event.unusableNodes.filter((node) => !options.exclude.includes(node));
    return requestNode(transition);
  }
  if (event.type !== 'placed') return phase;
  const { placement } = event;
  if (placement.kind === 'refused') return handleRefusal(transition, phase, placement);
  if (phase.refusal === undefined) return accept(transition, placement);
  const notice = `no other node can run the command; running locally, although ${placement.node} is submit-only (see dshctl status)`;
  return accept(transition, { ...placement, notice });
}

/** Asks for a node that has not been tried. */
export function requestNode(transition: Transition): Phase {
  const { options, history, effects } = transition;
  // A recipe command that has been lost twice may be what brings its nodes down.
  const scope = options.isRecipe && history.lostRuns.length > 1 ? 'local' : 'any';
  effects.push({ type: 'request-node', excluded: listExcluded(transition), scope });
  return { name: 'placing' };
}

function listExcluded({ options, history }: Transition): string[] {
  return [...options.exclude, ...history.skippedNodes, ...history.triedNodes];
}

function handleRefusal(transition: Transition, phase: Placing, refusal: Refusal): Phase {
  const { options, history, effects } = transition;
  if (phase.refusal !== undefined) return failOrFallBack(transition, phase.refusal);
  if (history.skippedNodes.length > 0) {
    // Their failures may be stale, so these nodes get a chance before a submit-only one does.
    history.skippedNodes = [];
    return requestNode(transition);
  }
  if (!refusal.isSubmitOnly || options.only.length > 0 || options.wait || options.requireCluster) {
    return failOrFallBack(transition, refusal.reason);
  }
  effects.push({ type: 'request-node', excluded: listExcluded(transition), scope: 'fallback' });
  return { name: 'placing', refusal: refusal.reason };
}

function accept(transition: Transition, placement: ChosenNode): Phase {
  const { options, history, effects } = transition;
  const { node } = placement;
  if (listExcluded(transition).includes(node)) {
    // Give up, because the daemon would keep choosing this node.
    effects.push({ type: 'release' });
    return failOrFallBack(transition, `${node} is excluded, and no other node was found`);
  }
  if (options.files === 'sync' && !isRemote(placement)) {
    effects.push({ type: 'release' });
    return failOrFallBack(transition, `--sync needs a remote node, but ${node} is the local one`);
  }
  history.triedNodes = [...history.triedNodes, node];
  if (history.failureNotice) show(transition, 'notice', history.failureNotice);
  effects.push({ type: 'announce', placement });
  return start(transition, { placement });
}

/**
 * Handles the case that no node is left: falls back to the local node if the request allows that,
 * or else fails.
 */
function failOrFallBack(transition: Transition, reason: string): Phase {
  const { options, history, effects } = transition;
  const failure = history.failure ?? { type: 'failed', reason: 'no-node', message: reason };
  effects.push({ type: 'log', level: 'warn', message: `no node is left: ${reason}` });
  if (!options.allowsLocalFallback) {
    const suffix = failure.type === 'lost' ? `; it was not rerun: ${reason}` : '';
    return finish(transition, { ...failure, message: `${failure.message}${suffix}` });
  }
  const message = `${failure.type === 'failed' ? failure.message : reason}; running locally`;
  if (options.isRecipe) effects.push({ type: 'notify-once', topic: 'recipe', message });
  else show(transition, 'notice', message);
  return startLocally(transition);
}

/** Makes a last attempt on the local node, even if it is excluded or draining. */
export function startLocally(transition: Transition): Phase {
  const placement = { kind: 'client', node: transition.observed.localNode } as const;
  return start(transition, { placement, isLast: true });
}

function start(transition: Transition, attempt: AttemptState): Phase {
  const { history, effects } = transition;
  const { placement } = attempt;
  const { node, resourceLock: lock } = placement;
  if (placement.kind === 'runner') {
    effects.push({ type: 'prepare', placement });
  } else if (history.hasStarted) {
    // The client cannot run the command itself, because it has begun to relay streams, and may
    // have sent input that must be replayed.
    const runner = {
      kind: 'runner',
      isLocal: true,
      destination: node,
      membership: 'live',
    } as const;
    return start(transition, { ...attempt, placement: { ...placement, ...runner } });
  } else if (lock === undefined) {
    return runInClient(transition, node);
  } else {
    effects.push({ type: 'reply', frame: { type: 'lock', lock } });
  }
  return { name: 'starting', attempt };
}

/** Leaves the command to the client, whose connection holds the reservation from now on. */
export function runInClient({ effects }: Transition, node: string): Phase {
  effects.push({ type: 'run-in-client', node });
  return { name: 'finished' };
}
