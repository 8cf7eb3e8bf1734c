/** Performs the effects of one command's state machine, on the resources that the command holds. */
import { hostname } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import type { RunnerPlacement } from '../../core/command/placement.ts';
import { describeTraffic } from '../../core/command/traffic.ts';
import type { CommandEffect, CommandEvent, Observations } from '../../core/command/transition.ts';
import { type Frame, isFinalFrame } from '../../core/wire/frame.ts';
import { shutdown } from '../../os/processes/signals.ts';
import { Attempt } from './attempt.ts';
import { planRunnerGpus } from './gpu-visibility.ts';
import type { Invocation } from './invocation.ts';
import { NodeClaim } from './node-claim.ts';
import { prepareNode, type PreparedNode, prepareRemoteNode } from './prepare-node.ts';

/** Holds one command's resources, and acts on them for its state machine. */
export interface Performer extends Pick<NodeClaim, 'admit'> {
  observe(): Observations;
  perform(effect: Effect): EffectResult;
  /**
   * Passes a client's frame to the running attempt, and keeps it for the next one. Returns false if
   * neither is possible.
   */
  relay(frame: Frame): boolean;
}

/** The event with which an effect completes, if it has one. */
export type EffectResult = Promise<CommandEvent> | void;

type Effect = Exclude<CommandEffect, { type: 'log' }>;

interface Resources {
  readonly invocation: Invocation;
  readonly dispatch: (event: CommandEvent) => void;
  readonly claim: NodeClaim;
  /** The latest attempt whose node has been prepared. */
  attempt?: Attempt;
}

const REJECTION_PAUSE_MS_MAX = 200;

/** Creates the performer for one command. `dispatch` receives the events of its attempts. */
export function createPerformer(
  invocation: Invocation,
  dispatch: Resources['dispatch'],
  isFinished: () => boolean,
): Performer {
  const { replay, output } = invocation;
  const claim = new NodeClaim(invocation, isFinished);
  const resources: Resources = { invocation, dispatch, claim };
  const localNode = hostname();
  return {
    admit: () => claim.admit(),
    perform: (effect) => perform(resources, effect),
    observe() {
      const files = resources.attempt?.prepared.files;
      return {
        localNode,
        isShuttingDown: shutdown.isRequested,
        replayObstacle: replay.obstacle,
        outputObstacle: output?.obstacle,
        refusal: files?.refusalSignal?.reason as string | undefined,
        sideEffect: files?.getSideEffect?.(),
        isTransferring: files?.isTransferring?.(),
      };
    },
    relay(frame) {
      // Buffer the frame first, because sending it may discard the buffer.
      const isBuffered = replay.add(frame);
      const isSent = resources.attempt?.send(frame) ?? false;
      return isSent || isBuffered;
    },
  };
}

function perform(resources: Resources, effect: Effect): EffectResult {
  const { invocation, claim, attempt } = resources;
  switch (effect.type) {
    case 'reply':
      if (isFinalFrame(effect.frame)) sendSummary(resources);
      return invocation.reply(effect.frame);
    case 'notify-once':
      return invocation.notifier.notifyOnce(effect.topic, effect.message);
    case 'request-node':
      return claim.requestNode(effect);
    case 'pause':
      return sleep(Math.random() * REJECTION_PAUSE_MS_MAX, { type: 'resumed' });
    case 'requeue':
      return claim.requeue(effect.lostNodes);
    case 'announce':
      return claim.announce(effect.placement);
    case 'run-in-client':
      return claim.runInClient(effect.node);
    case 'prepare':
      return prepare(resources, effect.placement);
    case 'prepare-again':
      attempt!.release();
      return prepare(resources, effect.placement, attempt!.prepared);
    case 'launch':
      return attempt!.launch();
    case 'probe':
      return attempt!.probe(effect.signal, effect.timeoutMs);
    case 'kill':
      return attempt!.kill();
    case 'fence':
      return attempt!.fence(effect.timeoutMs);
    case 'close-files':
      return attempt!.closeFiles(effect.hasSucceeded);
    case 'roll-back':
      return attempt!.rollBack();
    case 'release':
      attempt?.release();
      return claim.releaseNode(effect.outcome);
    case 'release-slot':
      return claim.releaseSlot();
  }
}

/** Sends the last line of `-v`, if the command has had a remote node. */
function sendSummary({ invocation: { request, reply, traffic }, attempt }: Resources): void {
  const placement = attempt?.prepared.placement;
  if (request.verbosity === 0 || !placement || placement.isLocal) return;
  reply({ type: 'summary', message: describeTraffic(placement.node, traffic.total) });
}

async function prepare(
  resources: Resources,
  placement: RunnerPlacement,
  stale?: PreparedNode,
): Promise<CommandEvent> {
  const { invocation, dispatch, claim, attempt: previous } = resources;
  const placedMs = performance.now();
  const prepared = await (stale
    ? prepareRemoteNode(invocation, stale)
    : prepareNode(invocation, placement));
  if ('reason' in prepared) return { type: 'start-failed', ...prepared };

  const gpus = await planRunnerGpus(invocation, prepared, performance.now() - placedMs);
  const ready = { ...prepared, gpus };
  resources.attempt = new Attempt(invocation, ready, claim.getReservation(), dispatch);
  if (placement.node !== previous?.prepared.placement.node) {
    invocation.reply({ type: 'placed', node: placement.node });
    // Queued frames are flushed by process.nextTick, so yielding here sends PLACED to the client
    // before START goes to the runner. So if the agent is killed and the client has not received
    // PLACED, the client can be sure that nothing was started.
    await new Promise(process.nextTick);
  }

  const { close, unobservedDirectory } = prepared.files;
  return { type: 'prepared', forwardsFiles: close !== undefined, unobservedDirectory };
}
