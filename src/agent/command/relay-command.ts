/** The last step of an attempt: runs the command on a prepared node, and determines its outcome. */
import { constants } from 'node:os';
import { formatGpuLock, gpuEnvironment } from '../../core/gpus.ts';
import { appendLaunchParameters } from '../../core/wire/command.ts';
import type { FinalFrame, Frame } from '../../core/wire/frame.ts';
import type { Channel } from '../transport/channel.ts';
import { DEFAULT_LEASE_MS, SHORT_LEASE_MS } from '../transport/leases.ts';
import { checkClockSkew } from '../filesystem/mounts/clock-skew.ts';
import { createOutageReporter } from './outage-reporter.ts';
import { formatOutcome } from '../placement/daemon-connection.ts';
import type { RunnerPlacement } from '../../core/command/placement.ts';
import type { CommandFiles } from '../filesystem/command-files.ts';
import type { RunResult } from './relay.ts';
import type { Attempt } from './remote-job.ts';
import type { JobRequest } from '../request.ts';
import {
  describeFence,
  fenceIfKilled,
  CANCELED_TIMEOUT_MS,
  UNLIMITED_TIMEOUT_MS,
} from '../filesystem/session/fence.ts';
import { type AttemptResult, type FailedAttempt, type Invocation } from './invocation.ts';

const { SIGILL } = constants.signals;

/** The reason for rerunning a program that was probably built for the local CPU, as by -march=native. */
export const ILLEGAL_INSTRUCTION = 'the command executed an illegal instruction';

/** Sends the command to the runner and relays its frames until it exits. */
export async function relayCommand(
  invocation: Invocation,
  placement: RunnerPlacement,
  channel: Channel,
  files: CommandFiles,
): Promise<AttemptResult> {
  const { node, reservation } = placement;
  const { request, relay } = invocation;
  if (invocation.node !== node) {
    invocation.node = node;
    invocation.reply({ type: 'placed', node });
    // Queued frames are flushed by process.nextTick, so yielding here sends PLACED to the client
    // before START goes to the runner. So if the agent is killed and the client has not received
    // PLACED, the client can be sure that nothing was started.
    await new Promise(process.nextTick);
  }
  if (invocation.isAbandoned) return { kind: 'finished' };
  invocation.isBetweenAttempts = false;
  const closeFiles = watchFiles(files, invocation);

  function reportOutcome(frame: FinalFrame): void {
    if (frame.type === 'exited' && frame.status === 0)
      invocation.services.warmNodes.recordCached(node, invocation.dryCompilation?.[0]);
    const hasReason = frame.type === 'failed';
    invocation.reply(hasReason ? { ...frame, message: `${node}: ${frame.message}` } : frame);
    reservation.release(formatOutcome(frame));
  }

  const findNeed = (frame?: FinalFrame): string | undefined =>
    request.isRecipe && !placement.isLocal ? findLocalNeed(files, frame) : undefined;

  const startSentMs = Date.now();
  const result = await relay.run(createAttempt(request, placement, channel, files), {
    ...createOutageReporter(invocation, placement),
    onStarted: (pid) => reservation.reportStarted(pid),
    onClock(source, timeMs) {
      if (source === 'node' && files.hasLocalTimestamps) return;
      const owner = source === 'node' ? node : undefined;
      invocation.notifier.notifyOnce(
        'clock',
        checkClockSkew(request.command, owner, timeMs, startSentMs),
      );
    },
    onFinalFrame(frame) {
      if (frame.type === 'exited') reservation.markExited();
      // Report the outcome immediately, so that it reaches the client together with the last
      // output.
      if (!closeFiles && frame.type !== 'failed' && frame.type !== 'lost' && !findNeed(frame))
        reportOutcome(frame);
    },
  });
  return concludeAttempt(invocation, result, { files, closeFiles, findNeed, reportOutcome });
}

/**
 * Shows the user what the file server reports about the command. With file forwarding, returns a
 * function that closes the command's files and resolves to the final frame to report. If the file
 * server has reported a failure, such as a lost write, exit status 0 becomes 1.
 */
function watchFiles(
  { subscribe, close }: CommandFiles,
  invocation: Invocation,
): ((frame: FinalFrame) => Promise<FinalFrame>) | undefined {
  if (!subscribe || !close) return undefined;
  const { request, relay, reply } = invocation;
  let hasFailed = false;
  const deferred: Frame[] = [];
  subscribe(({ kind, message }) => {
    hasFailed ||= kind === 'failure';
    // ssh tries to read its keys even if ssh-agent has them, so that matters only after a failure.
    const isProbe =
      request.environment['SSH_AUTH_SOCK'] && /may not read [^;]*\/\.ssh\//.test(message);
    if (isProbe) deferred.push({ type: 'notice', message });
    else if (kind === 'advice') invocation.notifier.notifyOncePerBuild(message);
    else reply({ type: kind === 'failure' ? 'error' : 'notice', message });
  });
  return async (frame) => {
    try {
      await close();
    } catch (error) {
      const message = `file forwarding failed: ${(error as Error).message}`;
      return { type: 'lost', pid: relay.pid, message };
    }
    if (frame.type !== 'exited' || frame.status !== 0) for (const notice of deferred) reply(notice);
    return hasFailed && frame.type === 'exited' && frame.status === 0
      ? { ...frame, status: 1 }
      : frame;
  };
}

interface RelayedAttempt {
  readonly files: CommandFiles;
  readonly closeFiles: ReturnType<typeof watchFiles>;
  /** Returns why the command must run again on the local node, if it must. */
  readonly findNeed: (frame?: FinalFrame) => string | undefined;
  readonly reportOutcome: (frame: FinalFrame) => void;
}

/** Closes or fences the files of an attempt that has ended, and reports its outcome if it has one. */
async function concludeAttempt(
  invocation: Invocation,
  result: RunResult,
  { files, closeFiles, findNeed, reportOutcome }: RelayedAttempt,
): Promise<AttemptResult> {
  async function fenceAndFail(
    kind: 'lost' | 'needs-local',
    reason: string,
  ): Promise<FailedAttempt> {
    invocation.isBetweenAttempts = true;
    // A detached job is retried as soon as it is reported as lost, so it must wait for any disk.
    const timeoutMs = invocation.request.detached === undefined ? undefined : UNLIMITED_TIMEOUT_MS;
    const fence = await files.fence?.(timeoutMs);
    return { kind, reason, fence, unobservedDirectory: files.unobservedDirectory };
  }

  if (result.kind === 'lost') {
    const need = findNeed();
    if (need) return fenceAndFail('needs-local', need);
    const lost = await fenceAndFail('lost', `connection lost: ${result.reason}`);
    return { ...lost, isUnconfirmed: true };
  }
  if (result.kind === 'not-sent') return { kind: 'unreachable', reason: 'the connection was lost' };
  const { frame } = result;
  if (frame.type === 'failed' && frame.reason === 'no-directory') {
    return { kind: 'files-unavailable', reason: frame.message };
  }
  // The runner sends `no-node` if it could not lock the job's resources, or if an outage delayed START.
  if (frame.type === 'failed' && frame.reason === 'no-node') {
    return { kind: 'rejected', reason: frame.message };
  }
  if (result.isUnconfirmed) {
    const fence = describeFence(await files.fence?.(CANCELED_TIMEOUT_MS));
    const message = `${invocation.node} is not responding; ${describeCancellation(frame)}${fence}`;
    invocation.reply({ type: 'error', message });
    reportOutcome(frame);
    return { kind: 'finished' };
  }
  const outcome =
    closeFiles && frame.type !== 'lost' && !findNeed(frame)
      ? await closeFiles(await fenceIfKilled(frame, files, invocation.reply))
      : frame;
  // A refusal may arrive while the files are being closed.
  const need = findNeed(frame);
  if (need) return fenceAndFail('needs-local', need);
  if (outcome.type === 'lost') return fenceAndFail('lost', outcome.message);
  if (closeFiles || outcome.type === 'failed') reportOutcome(outcome);
  return { kind: 'finished' };
}

/**
 * Returns why a remote recipe command must run again on the local node to get the result that make
 * would get, or undefined.
 *
 * @param frame The final frame, if one has arrived.
 */
function findLocalNeed({ refusalSignal }: CommandFiles, frame?: FinalFrame): string | undefined {
  if (refusalSignal?.aborted) return String(refusalSignal.reason);
  const isIllegal =
    (frame?.type === 'signaled' && frame.signal === SIGILL) ||
    (frame?.type === 'exited' && frame.status === 128 + SIGILL);
  return isIllegal ? ILLEGAL_INSTRUCTION : undefined;
}

function createAttempt(
  request: JobRequest,
  { gpus, nice, isLocal, resourceLock }: RunnerPlacement,
  channel: Channel,
  files: CommandFiles,
): Attempt {
  const { environmentOverrides = [] } = files.launchParameters;
  const command = appendLaunchParameters(request.command, {
    resourceLock,
    minNice: isLocal ? 0 : nice,
    ...files.launchParameters,
    ...(gpus && {
      gpus: gpus.map(formatGpuLock),
      environmentOverrides: [...environmentOverrides, ...gpuEnvironment(gpus)],
    }),
  });
  const leaseMs = request.leaseMs ?? (request.isRecipe ? SHORT_LEASE_MS : DEFAULT_LEASE_MS);
  return { channel, command, files, leaseMs, isDetached: request.detached !== undefined };
}

function describeCancellation({ type }: FinalFrame): string {
  return type === 'timed-out'
    ? '--timeout has expired, and the outcome of the command is unknown'
    : 'the command will be stopped when it does, or when its lease expires';
}
