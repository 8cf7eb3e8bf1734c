/**
 * The life cycle of one command: requests a node, tries nodes in order until one accepts the
 * command, and reports the outcome.
 *
 * Until the START frame is sent to a runner, the command has not run, so it can always be placed
 * again. If the channel is lost after START, the outcome is unknown. The command is then reported
 * as lost, unless it can be retried (`attempt.ts`).
 */
import { hostname } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import type { BuildProfile } from '../../core/wire/build-profile.ts';
import type { FinalFrame, Frame } from '../../core/wire/frame.ts';
import { createLostFrame, runAttempt } from './attempt.ts';
import { type Invocation, createInvocation, getBuildProfile, type Services } from './invocation.ts';
import { getWatchablePid } from '../filesystem/session/fence.ts';
import { checkLocalOnly } from '../filesystem/local-only.ts';
import { formatOutcome, noReservation } from '../placement/daemon-connection.ts';
import { createPendingNotifier } from '../placement/pending-notice.ts';
import type { ChosenNode, Placement } from '../../core/command/placement.ts';
import { isTerminationSignal } from './remote-job.ts';
import type { JobRequest } from '../request.ts';

/** A command in progress, as its client connection controls it. */
export interface Command {
  /** Returns the client's PID, or 0 if it is in another PID namespace. */
  getClientPid(): number;
  /** Handles a frame from the client. */
  onFrame(frame: Frame): void;
  /** Records the outcome of a command that the client ran itself. */
  onLocalExit(frame: FinalFrame): void;
  /** Terminates the command, wherever it runs, because the client has disconnected. */
  abandon(): void;
  /** Reports to the client that the agent is stopping, without waiting for the command. */
  stop(message: string): void;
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
 * @param sendToClient Sends a frame to the client. It must not be called again after it has sent RUN_LOCAL
 *   or a final frame (one that reports the outcome).
 */
export function startCommand(
  request: JobRequest,
  sendToClient: (frame: Frame) => void,
  services: Services,
): Command {
  const invocation = createInvocation(request, sendToClient, services);
  const { output, relay, reply } = invocation;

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
    getClientPid: () => getWatchablePid(request),
    abandon,
    onLocalExit: (frame) => invocation.reservation?.release(formatOutcome(frame)),
    stop(message) {
      const isLost = abandon() || invocation.failure?.type === 'lost';
      if (isLost) reply(createLostFrame(relay.pid, `${invocation.node}: ${message}`));
      else reply({ type: 'failed', reason: 'no-node', message });
    },
    onFrame(frame) {
      if (frame.type === 'lock-result') return invocation.onLockResult?.(frame.isAcquired === 1);
      output?.onClientFrame(frame);
      if (
        frame.type === 'signal' &&
        isTerminationSignal(frame.signal) &&
        (invocation.isBetweenAttempts || relay.isDraining())
      ) {
        abandon();
        return reply({ type: 'signaled', signal: frame.signal });
      }
      if (relay.handleClientFrame(frame)) return;
      abandon();
      if (relay.hasStarted)
        return reply(createLostFrame(relay.pid, 'too much input arrived before the retry'));
      const message = 'the client sent too much data before the command started';
      reply({ type: 'failed', reason: 'bad-request', message });
    },
  };
}

async function placeAndRun(invocation: Invocation): Promise<void> {
  const { request, services } = invocation;
  const { placer, unusableNodes } = services;
  // An orphan may hold the very resources that this command is about to wait for.
  services.transportRecords.stopOrphans(() => ({
    ...services.environment,
    ...request.environment,
  }));
  await invocation.slot?.granted;
  if (request.isLocalOnly) return invocation.reply({ type: 'run-local', node: hostname() });
  const pendingNotifier = request.wait && createPendingNotifier(invocation);
  // A node counts as unusable if it recently could not access the caller's files, or if it has a
  // different architecture.
  const unusable = unusableNodes.getNodesToSkip(request);
  if (unusable)
    invocation.failure = { type: 'failed', reason: 'no-directory', message: unusable.message };
  let skippedUnusableNodes = (await unusableNodes.listAll(request)).filter(
    (node) => !request.exclude.includes(node),
  );
  const excludedNodes = new Set([...request.exclude, ...skippedUnusableNodes]);
  const usesUnforwardedFile = checkLocalOnly(request, invocation.notifier);
  let rejections = 0;
  while (!invocation.isAbandoned) {
    const isLocalOnly =
      usesUnforwardedFile ||
      // A recipe command that has been lost twice may be what brings its nodes down.
      (request.isRecipe && invocation.lostNodes.length > 1) ||
      (unusableNodes.getNodesToSkip(request)?.isClusterWideFailure ?? false);
    let placement = await placer.requestNode(
      request,
      excludedNodes,
      isLocalOnly,
      pendingNotifier,
      getProfile(invocation),
    );
    // The skipped nodes get their last chance before a submit-only local node does.
    if (placement.kind === 'refused' && placement.isSubmitOnly && skippedUnusableNodes.length === 0)
      placement = (await placeOnSubmitOnlyNode(invocation, excludedNodes)) ?? placement;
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
    invocation.slot?.recordNode(node);
    pendingNotifier?.onPlaced(placement);
    if (placement.nodesToWarm?.length)
      services.warmUps.start(placement.nodesToWarm, invocation, services.countClients());
    for (const line of placement.explanation ?? []) invocation.notifier.notify(line);
    if (excludedNodes.has(node)) {
      // Give up, because the daemon would keep choosing this node.
      reservation.release();
      return failOrRunLocally(invocation, `${node} is excluded, and no other node was found`);
    }
    excludedNodes.add(node);
    showNotices(invocation, placement);
    const result = await runAttempt(invocation, placement);
    if (result === 'done') return;
    if (result === 'needs-local') return rerunLocally(invocation);
    if (result === 'rejected' && (request.wait || ++rejections < REJECTIONS_MAX)) {
      // Nothing is wrong with the node, so it stays eligible.
      excludedNodes.delete(node);
      await sleep(Math.random() * REJECTION_PAUSE_MS_MAX);
    }
  }
}

/** Falls back to a submit-only local node, unless the command has -H, --wait or --fallback=fail. */
async function placeOnSubmitOnlyNode(
  { request, services }: Invocation,
  excluded: ReadonlySet<string>,
): Promise<Placement | undefined> {
  if (request.only.length > 0 || request.wait || request.requireCluster) return undefined;
  const local = await services.placer.requestNode(request, excluded, true, undefined);
  if (local.kind === 'refused') return undefined;
  const notice = `no other node can run the command; running locally, although ${local.node} is submit-only (see dshctl status)`;
  return { ...local, notice };
}

function showNotices(invocation: Invocation, { notice, reminder }: ChosenNode): void {
  const { previousFailureNotice, request, services } = invocation;
  if (previousFailureNotice) invocation.notifier.notify(previousFailureNotice);
  if (notice) invocation.notifier.notifyOncePerBuild(notice);
  invocation.notifier.notifyOnce('dshd', reminder);
  invocation.notifier.notifyOnce(
    'directories',
    services.unusableNodes.getNodesToSkip(request)?.message,
  );
}

function getProfile(invocation: Invocation): BuildProfile | undefined {
  const profile = getBuildProfile(invocation);
  return profile && { ...profile, ...invocation.services.buildThrottle.getActivity() };
}

/**
 * Handles the case in which no node is left to try: falls back to the local node if the request
 * allows a fallback, and fails otherwise.
 */
async function failOrRunLocally(invocation: Invocation, message: string): Promise<void> {
  const {
    reply,
    request,
    relay,
    failure = { type: 'failed', reason: 'no-node', message },
  } = invocation;
  if (!request.allowsLocalFallback) {
    if (failure.type !== 'lost') return reply(failure);
    return reply({ ...failure, message: `${failure.message}; it was not rerun: ${message}` });
  }
  const notice = `${failure.type === 'failed' ? failure.message : message}; running locally`;
  if (request.isRecipe) invocation.notifier.notifyOnce('recipe', notice);
  else invocation.notifier.notify(notice);
  if (!relay.hasStarted) return reply({ type: 'run-local', node: hostname() });
  await rerunLocally(invocation);
}

/** Makes a last attempt on the local node, even if it is excluded or draining. */
async function rerunLocally(invocation: Invocation): Promise<void> {
  if (invocation.isAbandoned) return;
  const result = await runAttempt(invocation, {
    kind: 'client',
    node: hostname(),
    reservation: noReservation,
  });
  if (result !== 'done') invocation.reply(invocation.failure!);
}
