/** Runs a command where it has been placed, and decides whether it may be placed again if that fails. */
import type { Frame } from '../../core/wire/frame.ts';
import {
  type AttemptResult,
  type FailedAttempt,
  type Invocation,
  listBuildNodes,
} from './invocation.ts';
import { describeFence } from '../filesystem/session/fence.ts';
import type { ChosenNode, Placement, RunnerPlacement } from '../../core/command/placement.ts';
import { ILLEGAL_INSTRUCTION } from './relay-command.ts';
import { findFileUsers } from '../recipes/local-processes.ts';
import { rollBack } from '../recipes/rollback.ts';
import { runOnNode } from './prepare-node.ts';

/**
 * Makes one attempt. Resolves to `done` if the client needs nothing more, and otherwise to the
 * reason why the command must be placed again.
 */
export async function runAttempt(
  invocation: Invocation,
  placement: Exclude<Placement, { kind: 'refused' }>,
): Promise<'done' | FailedAttempt['kind']> {
  const result =
    placement.kind === 'client' && !invocation.relay.hasStarted
      ? await runInClient(invocation, placement)
      : await runOnNode(
          invocation,
          placement.kind === 'runner' ? placement : toLocalRunner(placement),
        );
  if (result.kind === 'finished') return 'done';
  invocation.isBetweenAttempts = true;
  const mayContinue = await handleFailure(invocation, placement, result);
  if (!mayContinue) invocation.reply(invocation.failure!);
  return mayContinue ? result.kind : 'done';
}

/** Returns whether the command may be placed again. */
function handleFailure(
  invocation: Invocation,
  placement: ChosenNode,
  attempt: FailedAttempt,
): boolean | Promise<boolean> {
  if (attempt.kind === 'lost') return handleLostAttempt(invocation, placement, attempt);
  if (attempt.kind === 'needs-local') return prepareLocalRerun(invocation, placement, attempt);
  return handleFailedStart(invocation, placement, attempt);
}

/** Tells the client to run the command itself, once it holds the command's resource lock. */
async function runInClient(
  invocation: Invocation,
  { node, reservation, resourceLock }: ChosenNode,
): Promise<AttemptResult> {
  if (resourceLock !== undefined) {
    const isAcquired = await new Promise<boolean>((resolve) => {
      invocation.onLockResult = resolve;
      invocation.reply({ type: 'lock', lock: resourceLock });
    });
    if (!isAcquired)
      return { kind: 'rejected', reason: 'other jobs hold the requested CPUs or memory' };
  }
  reservation.reportStarted();
  invocation.reply({ type: 'run-local', node });
  return { kind: 'finished' };
}

/**
 * Returns the placement for a retry on the local node. The client cannot run the command itself,
 * because it has begun to relay streams, and may have sent input that must be replayed.
 */
function toLocalRunner(placement: ChosenNode): RunnerPlacement {
  return { ...placement, kind: 'runner', isLocal: true, destination: placement.node };
}

/**
 * Releases the reservation of a command that may have run, and prepares a retry. Resolves to false
 * if there is to be none. If no retry starts, `invocation.failure` is the command's outcome.
 */
async function handleLostAttempt(
  invocation: Invocation,
  { node, reservation }: ChosenNode,
  lost: FailedAttempt,
): Promise<boolean> {
  const { relay, request, lostNodes } = invocation;
  reservation.release('lost');
  const cause = `${node}: ${lost.reason}`;
  const summary = lost.isUnconfirmed ? createLostFrame(relay.pid, cause).message : cause;
  const fail = (suffix: string): void => {
    invocation.failure = { type: 'lost', pid: relay.pid, message: `${summary}${suffix}` };
  };
  fail(describeFence(lost.fence));
  if (lostNodes.length === request.retries || invocation.isAbandoned || request.isWarmUp)
    return false;
  const obstacle = await prepareRetry(invocation, lost);
  if (obstacle !== undefined) {
    fail(`; it was not rerun because ${obstacle}${describeFence(lost.fence)}`);
    return false;
  }
  lostNodes.push(node);
  invocation.notifier.notify(`${cause}; retrying the command`);
  await invocation.slot?.requeue(() => listBuildNodes(invocation, lostNodes));
  return true;
}

/** Like `handleLostAttempt`, for a recipe command that needs the local node. */
async function prepareLocalRerun(
  invocation: Invocation,
  { node, reservation }: ChosenNode,
  attempt: FailedAttempt,
): Promise<boolean> {
  const { relay, request } = invocation;
  reservation.release('canceled');
  const cause = `${node}: ${attempt.reason}`;
  // For a lost command, make deletes the target, which may be incomplete.
  const failure = { type: 'lost', pid: relay.pid, message: cause } as const;
  invocation.failure = failure;
  if (invocation.isAbandoned || request.isWarmUp) return false;
  invocation.reply({ type: 'needs-local' });
  const obstacle =
    request.retries === 0 ? 'DSH_NO_RERUN is set' : await prepareRetry(invocation, attempt);
  if (obstacle !== undefined) {
    const message = `${cause}; the recipe was not rerun locally because ${obstacle}; set DSH_LOCAL=1 in its environment or command to keep it local`;
    invocation.failure = { ...failure, message };
    return false;
  }
  // A refused command is stopped before it can complain, but a shell has already reported SIGILL.
  if (request.verbosity > 0 || attempt.reason === ILLEGAL_INSTRUCTION)
    invocation.notifier.notify(`${cause}; rerunning it locally`);
  return true;
}

/**
 * Makes a lost command ready to run again. Resolves to undefined on success, and otherwise to the
 * reason why it must not run again. With --retry, the user vouches for the command's files. A recipe
 * command is rerun only if dsh can undo all that it has done to them.
 */
async function prepareRetry(
  { request, replay, output }: Invocation,
  { fence, unobservedDirectory }: FailedAttempt,
): Promise<string | undefined> {
  const obstacle = replay.obstacle ?? output?.obstacle;
  if (obstacle !== undefined) return obstacle;
  if (fence?.isComplete === false) return 'its files are still in use';
  if (!output) return undefined;
  if (!fence || unobservedDirectory !== undefined)
    return `dsh cannot tell what it has changed in ${unobservedDirectory ?? request.directory}, which is not forwarded`;
  if (!fence.journal.ok) return fence.journal.reason;
  const changes = fence.journal.value;
  try {
    if (changes.created.length + changes.backups.length > 0)
      await rollBack(changes, await findFileUsers(request.clientPid));
  } catch (error) {
    return (error as Error).message;
  }
  await output.restart();
  return undefined;
}

/**
 * Releases the reservation of a command that did not start, and records the failure. Returns whether
 * another node may be tried.
 */
function handleFailedStart(
  invocation: Invocation,
  { node, reservation }: ChosenNode,
  { kind, reason }: FailedAttempt,
): boolean {
  const { replay, request } = invocation;
  if (kind === 'unreachable') reservation.reportUnreachable();
  else reservation.release('not started');
  // Input or a signal that was sent to this attempt would never reach the next one.
  const mayContinue = replay.obstacle === undefined;
  if (kind === 'rejected' && request.wait && mayContinue) return true;
  const message = `${node}: ${reason}`;
  // If an earlier attempt was lost, the outcome stays unknown.
  if (invocation.failure?.type !== 'lost') {
    const failureReason = kind === 'files-unavailable' ? 'no-directory' : 'no-node';
    invocation.failure = { type: 'failed', reason: failureReason, message };
  }
  if (request.verbosity > 0) invocation.previousFailureNotice = `${message}; trying another node`;
  return mayContinue;
}

/** Returns the final frame of a command whose process ID is `pid`, or 0 if that is unknown. */
export function createLostFrame(pid: number, message: string): Extract<Frame, { type: 'lost' }> {
  const consequence =
    pid === 0
      ? 'the command may have run'
      : `process ${pid} had started, and its outcome is unknown`;
  return { type: 'lost', pid, message: `${message}; ${consequence}` };
}
