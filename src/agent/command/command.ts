/**
 * Connects one command's state machine (`src/core/command/life-cycle.ts`) to its client and to the
 * agent's services. All events pass through `dispatch`, and `effects.ts` performs what they cause.
 */
import type { Phase } from '../../core/command/command-state.ts';
import { createCommandState, stepCommand } from '../../core/command/life-cycle.ts';
import type { CommandEvent } from '../../core/command/transition.ts';
import type { Frame } from '../../core/wire/frame.ts';
import { readProcess } from '../../os/processes/process-tree.ts';
import { formatStack } from '../../os/system-error.ts';
import { getWatchablePid } from '../filesystem/session/fence.ts';
import { log, logStack } from '../log.ts';
import type { JobRequest } from '../request.ts';
import type { PortOwner } from '../sockets/port-owners.ts';
import { createPerformer, type EffectResult, type Performer } from './effects.ts';
import { createInvocation, type Services } from './invocation.ts';

/** A command in progress, as its client connection controls it. */
export interface Command extends PortOwner {
  /** Handles a frame from the client. */
  onFrame(frame: Frame): void;
  /** Applies an event. One that an effect raises waits until the other effects have been begun. */
  dispatch(event: CommandEvent): void;
}

/**
 * Starts placing and running a command.
 *
 * @param sendToClient Sends a frame to the client. It must ignore all frames after RUN_LOCAL or a
 *   final frame (one that reports the outcome).
 */
export function startCommand(
  request: JobRequest,
  sendToClient: (frame: Frame) => void,
  services: Services,
): Command {
  const name = request.isWarmUp ? 'warm-up' : `client ${request.clientPid}`;
  const dispatch = serializeEvents(apply);
  const isFinished = (): boolean => state.phase.name === 'finished';
  const invocation = createInvocation(request, services, sendToClient, (credit) =>
    performer.relay(credit),
  );
  const performer: Performer = createPerformer(invocation, dispatch, isFinished);
  let state = createCommandState(request);

  function apply(event: CommandEvent): void {
    const next = stepCommand(state, event, performer.observe());
    logTransition(name, state.phase, next.state.phase, event);
    state = next.state;
    for (const effect of next.effects) {
      if (effect.type === 'log') log[effect.level](`${name}: ${effect.message}`);
      else void dispatchResult(() => performer.perform(effect));
    }
  }

  /**
   * Performs an effect, and dispatches its event or its failure. An error in one command must not
   * crash the agent, because all others would be lost too.
   */
  async function dispatchResult(perform: () => EffectResult): Promise<void> {
    try {
      const result = perform();
      if (result instanceof Promise) dispatch(await result);
    } catch (error) {
      logStack(`${name}: ${formatStack(error)}`);
      dispatch({ type: 'agent-failed', reason: (error as Error).message });
    }
  }

  function onFrame(frame: Frame): void {
    if (frame.type === 'lock-result') {
      dispatch(frame);
      return;
    }
    invocation.output?.onClientFrame(frame);
    const isAccepted = performer.relay(frame);
    if (frame.type === 'signal') dispatch(frame);
    if (!isAccepted) dispatch({ type: 'input-overflowed' });
  }

  void dispatchResult(performer.admit);
  return { request, findRootPid: () => findRootPid(request, state.phase), onFrame, dispatch };
}

/** Returns a function that calls `apply`, but queues the events that are raised during that call. */
function serializeEvents(apply: (event: CommandEvent) => void): (event: CommandEvent) => void {
  const events: CommandEvent[] = [];
  return (event) => {
    events.push(event);
    if (events.length > 1) return;
    try {
      for (const each of events) apply(each);
    } finally {
      events.length = 0;
    }
  };
}

function logTransition(name: string, from: Phase, to: Phase, event: CommandEvent): void {
  if (to.name === from.name) return;
  const node = to.name === 'starting' ? ` on ${to.attempt.placement.node}` : '';
  log.debug(`${name}: ${from.name} -> ${to.name}${node} (${event.type})`);
}

function findRootPid(request: JobRequest, phase: Phase): number | undefined {
  const run = 'run' in phase ? phase.run : undefined;
  const isUnderLocalRunner = run?.placement.kind === 'runner' && run.placement.isLocal;
  return isUnderLocalRunner ? readProcess(run.pid)?.parent : getWatchablePid(request);
}
