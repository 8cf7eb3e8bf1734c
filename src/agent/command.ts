/**
 * The life cycle of one command: requests a node, tries nodes in order until one accepts the
 * command, and reports the outcome.
 *
 * Until the START frame is sent to a runner, the command has not run, so it can always be placed
 * again. If the channel is lost after START, the outcome is unknown. The command is then reported
 * as lost, unless the request allows a retry and the command has exchanged no input or output with
 * the client.
 */
import { hostname } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import type { FinalFrame, Frame } from '../core/wire/frame.ts';
import {
  type AttemptResult,
  type Invocation,
  type FailedAttempt,
  type NodeServices,
  runOnNode,
} from './run-on-node.ts';
import { formatOutcome, type Reservation } from './placement/daemon-connection.ts';
import type { RecipeSlot, BuildThrottle } from './recipes/build-throttle.ts';
import type { ChosenNode, Placer } from './placement/request-node.ts';
import { createRelay } from './relay.ts';
import type { JobRequest } from './request.ts';
import { describeFence } from './filesystem/fence.ts';
import { isInRunOrDevShm } from './filesystem/shared-filesystems.ts';
import { createPendingNotifier } from './placement/pending-notice.ts';

/** A command in progress, as its client connection controls it. */
export interface Command {
  /** Handles a frame from the client. */
  onFrame(frame: Frame): void;
  /** Records the outcome of a command that the client ran itself. */
  onLocalExit(frame: FinalFrame): void;
  /** Terminates the command, wherever it runs, because the client has disconnected. */
  abandon(): void;
  /** Reports to the client that the agent is stopping, without waiting for the command. */
  stop(message: string): void;
}

/** The agent-wide services that all commands share. */
export interface Services extends NodeServices {
  readonly placer: Placer;
  readonly buildThrottle: BuildThrottle;
  /** Returns true the first time it sees a key. Used to suppress repeated notices. */
  isFirstTime(key: string): boolean;
}

interface CommandState extends Invocation {
  /** The slot in the build throttle, if dsh-make submitted this command. */
  readonly slot: RecipeSlot | undefined;
  readonly services: Services;
  reservation: Reservation | undefined;
  /** The final frame that the client receives if no other node is left. */
  failure: FinalFrame | undefined;
  /**
   * With -v, a notice that says why the previous node failed. The notice is shown when the next
   * node is tried.
   */
  previousFailureNotice: string | undefined;
  retriesLeft: number;
  /** Set while the client is trying to take a resource lock. */
  onLockResult?: (isAcquired: boolean) => void;
}

/**
 * The longest pause after a node has rejected a job. It is random, so that two jobs that each got a part of
 * the resources do not collide again.
 */
const REJECTION_PAUSE_MS_MAX = 200;
/** After this many rejections, a job that does not queue gives up on each node that rejects it. */
const REJECTIONS_MAX = 3;

/**
 * Starts placing and running a command.
 *
 * @param reply Sends a frame to the client. It must not be called again after it has sent RUN_LOCAL
 *   or a final frame (one that reports the outcome).
 */
export function startCommand(
  request: JobRequest,
  reply: (frame: Frame) => void,
  services: Services,
): Command {
  const { buildThrottle, placer, unusableNodes } = services;
  const relay = createRelay(reply);
  const invocation: CommandState = {
    slot: request.isRecipe
      ? buildThrottle.acquire(() =>
          placer.listNodes(request, unusableNodes.getNodesToSkip(request)?.nodes),
        )
      : undefined,
    request,
    relay,
    reply,
    notifyOnce(topic, message) {
      if (message && services.isFirstTime(`${request.session} ${topic}`))
        notify(invocation, message);
    },
    services,
    node: '',
    reservation: undefined,
    failure: undefined,
    previousFailureNotice: undefined,
    retriesLeft: request.retries,
    isAbandoned: false,
  };

  /**
   * Terminates the command, and releases its slot and reservation. Returns whether the command was
   * running on a runner.
   */
  function abandon(): boolean {
    if (!invocation.isAbandoned) invocation.slot?.release();
    invocation.isAbandoned = true;
    const wasRunning = relay.abandon();
    // For a command that the client runs itself, a disconnect is a normal exit, so it is not
    // recorded as canceled.
    invocation.reservation?.release(wasRunning ? 'canceled' : undefined);
    return wasRunning;
  }

  // An error in one command must not crash the agent, because all other commands would be lost too.
  placeAndRun(invocation).catch((error: Error) => {
    abandon();
    reply({ type: 'lost', pid: relay.pid, message: `the agent failed: ${error.message}` });
  });
  return {
    abandon,
    onLocalExit: (frame) => invocation.reservation?.release(formatOutcome(frame)),
    stop(message) {
      const isLost = abandon() || invocation.failure?.type === 'lost';
      if (isLost) reply(createLostFrame(relay.pid, `${invocation.node}: ${message}`));
      else reply({ type: 'failed', reason: 'no-node', message });
    },
    onFrame(frame) {
      if (frame.type === 'lock-result') return invocation.onLockResult?.(frame.isAcquired === 1);
      if (relay.handleClientFrame(frame)) return;
      abandon();
      const message = 'the client sent too much data before the command started';
      reply({ type: 'failed', reason: 'bad-request', message });
    },
  };
}

async function placeAndRun(invocation: CommandState): Promise<void> {
  const { request, services } = invocation;
  const { placer, unusableNodes } = services;
  await invocation.slot?.granted;
  if (request.detached !== undefined) {
    const node = await placer.getLocalNodeName(request);
    invocation.sendAccepted = () => invocation.reply({ type: 'accepted', node });
  }
  const pendingNotifier = request.wait && createPendingNotifier(invocation);
  // A node counts as unusable if it recently could not access the caller's files, or if it has a
  // different architecture.
  const unusable = unusableNodes.getNodesToSkip(request);
  if (unusable)
    invocation.failure = { type: 'failed', reason: 'no-directory', message: unusable.message };
  let skippedUnusableNodes =
    unusable?.nodes.filter((node) => !request.exclude.includes(node)) ?? [];
  const excludedNodes = new Set([...request.exclude, ...skippedUnusableNodes]);
  let rejections = 0;
  while (!invocation.isAbandoned) {
    const isLocalOnly =
      isInRunOrDevShm(request.directory) ||
      (unusableNodes.getNodesToSkip(request)?.isClusterWideFailure ?? false);
    const placement = await placer.requestNode(
      request,
      excludedNodes,
      isLocalOnly,
      pendingNotifier,
    );
    if (placement.kind === 'refused') {
      if (skippedUnusableNodes.length === 0) return failOrRunLocally(invocation, placement.reason);
      // The cached failures of these nodes may be stale, so try them as a last resort.
      for (const node of skippedUnusableNodes) excludedNodes.delete(node);
      skippedUnusableNodes = [];
      continue;
    }
    const { node, reservation } = placement;
    invocation.reservation = reservation;
    if (invocation.isAbandoned) return reservation.release();
    pendingNotifier?.onPlaced(placement);
    for (const line of placement.explanation ?? []) notify(invocation, line);
    if (excludedNodes.has(node)) {
      // Give up, because the daemon would keep choosing this node.
      reservation.release();
      return failOrRunLocally(invocation, `${node} is excluded, and no other node was found`);
    }
    excludedNodes.add(node);
    if (invocation.previousFailureNotice) notify(invocation, invocation.previousFailureNotice);
    invocation.notifyOnce('dshd', placement.notice);
    invocation.notifyOnce('directories', unusableNodes.getNodesToSkip(request)?.message);
    const result =
      placement.kind === 'runner'
        ? await runOnNode(invocation, placement, services)
        : await runInClient(invocation, placement);
    if (result?.kind === 'finished') return;
    if (result && !handleFailedAttempt(invocation, placement, result))
      return invocation.reply(invocation.failure!);
    if (result?.kind === 'rejected' && (request.wait || ++rejections < REJECTIONS_MAX)) {
      // Nothing is wrong with the node, so it stays eligible.
      excludedNodes.delete(node);
      await sleep(Math.random() * REJECTION_PAUSE_MS_MAX);
    }
  }
}

/**
 * Tells the client to run the command itself, once it holds the command's resource lock. Resolves
 * to undefined if the client cannot do that, because an earlier attempt has consumed some input.
 */
async function runInClient(
  invocation: CommandState,
  { node, reservation, resourceLock }: ChosenNode,
): Promise<AttemptResult | undefined> {
  if (invocation.relay.hasStarted) {
    reservation.release();
    return undefined;
  }
  if (resourceLock !== undefined) {
    const isAcquired = await new Promise<boolean>((resolve) => {
      invocation.onLockResult = resolve;
      invocation.reply({ type: 'lock', lock: resourceLock });
    });
    if (!isAcquired)
      return { kind: 'rejected', reason: 'other jobs hold the requested CPUs or memory' };
  }
  reservation.reportStarted();
  invocation.sendAccepted?.();
  invocation.reply({ type: 'run-local', node });
  return { kind: 'finished' };
}

function notify({ reply }: Invocation, message: string): void {
  reply({ type: 'notice', message });
}

/**
 * Handles the case in which no node is left to try: falls back to the local node if the request
 * allows a fallback, and fails otherwise.
 */
function failOrRunLocally(invocation: CommandState, message: string): void {
  const {
    reply,
    request,
    relay,
    failure = { type: 'failed', reason: 'no-node', message },
  } = invocation;
  if (!request.allowsLocalFallback || relay.hasStarted || failure.type !== 'failed')
    return reply(failure);
  const notice = `${failure.message}; running locally`;
  if (request.isRecipe) invocation.notifyOnce('recipe', notice);
  else notify(invocation, notice);
  reply({ type: 'run-local', node: hostname() });
}

/**
 * Releases the reservation and records the failure. Returns whether another node may be tried. If
 * no further attempt is made, `invocation.failure` is the command's outcome.
 */
function handleFailedAttempt(
  invocation: CommandState,
  { node, reservation }: ChosenNode,
  { kind, reason, fence }: FailedAttempt,
): boolean {
  const { relay, request } = invocation;
  if (kind === 'disconnected') {
    reservation.release('lost');
    const message = `${node}: connection lost: ${reason}`;
    invocation.failure = createLostFrame(relay.pid, message, describeFence(fence));
    if (invocation.retriesLeft === 0 || !relay.isRetryable || fence?.isComplete === false)
      return false;
    invocation.retriesLeft -= 1;
    notify(invocation, `${message}; retrying the command`);
    return true;
  }
  if (kind === 'unreachable') reservation.reportUnreachable();
  else reservation.release('not started');
  if (kind === 'rejected' && request.wait) return true;
  const message = `${node}: ${reason}`;
  // If an earlier attempt was disconnected, the outcome stays unknown.
  if (invocation.failure?.type !== 'lost') {
    const failureReason = kind === 'files-unavailable' ? 'no-directory' : 'no-node';
    invocation.failure = { type: 'failed', reason: failureReason, message };
  }
  if (request.verbosity > 0) invocation.previousFailureNotice = `${message}; trying another node`;
  return kind !== 'files-unavailable' || relay.isRetryable;
}

function createLostFrame(pid: number, message: string, suffix = ''): FinalFrame {
  const consequence =
    pid === 0
      ? 'the command may have run'
      : `process ${pid} had started, and its outcome is unknown`;
  return { type: 'lost', pid, message: `${message}; ${consequence}${suffix}` };
}
