/**
 * Makes one attempt to run a command on a chosen node: opens the channel, makes the caller's files
 * available on the node, and relays the command until it exits.
 */
import { dirname, join } from 'node:path';
import { formatGpuLock, gpuEnvironment } from '../core/gpus.ts';
import { quoteForShell } from '../core/text/shell-command.ts';
import { appendLaunchParameters } from '../core/wire/launch-parameters.ts';
import type { FinalFrame, Frame } from '../core/wire/frame.ts';
import { readLink } from '../system/read-files.ts';
import type { Channel } from './transport/channel.ts';
import type { ChannelPool } from './transport/channel-pool.ts';
import { DEFAULT_LEASE_MS, SHORT_LEASE_MS } from './transport/leases.ts';
import { checkClockSkew } from './filesystem/clock-skew.ts';
import { createOutageReporter } from './outage-reporter.ts';
import type { CommandHistory } from './placement/command-history.ts';
import { formatOutcome } from './placement/daemon-connection.ts';
import type { RunnerPlacement } from './placement/placement.ts';
import type { UnusableNodes } from './placement/unusable-nodes.ts';
import type { WarmNodes } from './placement/warm-nodes.ts';
import type { CommandFiles, Relay, RunHandlers, RunResult } from './relay.ts';
import type { Attempt } from './remote-job.ts';
import type { ReplayBuffer } from './replay-buffer.ts';
import type { JobRequest } from './request.ts';
import { prepareFiles } from './filesystem/prepare-files.ts';
import type { FilesystemSharing, SharingDetector } from './filesystem/shared-filesystems.ts';
import type { FileForwarding } from './filesystem/file-forwarding.ts';
import {
  describeFence,
  fenceIfKilled,
  getWatchablePid,
  CANCELED_TIMEOUT_MS,
  UNLIMITED_TIMEOUT_MS,
} from './filesystem/fence.ts';
import { watchFiles } from './filesystem/file-events.ts';
import { planInputFile } from './filesystem/input-file.ts';
import { findLocalNeed } from './recipes/local-need.ts';
import type { LostFiles } from './retry.ts';

/** One invocation of `dsh`: a command that a client is waiting for. */
export interface Invocation {
  readonly request: JobRequest;
  readonly relay: Relay;
  readonly replay: ReplayBuffer;
  readonly history: CommandHistory | undefined;
  /** Sends a frame to the client. */
  reply(frame: Frame): void;
  /**
   * Shows `message` to the user, at most once per topic and terminal session. Does nothing if
   * `message` is undefined.
   */
  notifyOnce(topic: string, message: string | undefined): void;
  /**
   * Notifies a detached job's client that the job is running or pending, so that `dsh --detach` can
   * return. Undefined for other jobs.
   */
  sendAccepted?: (() => void) | undefined;
  /** The node that the command was last sent to. */
  node: string;
  /** Whether the client has disconnected, or the agent has given up on the command. */
  isAbandoned: boolean;
  /** True from the failure of an attempt until the command is sent to the next node. */
  isBetweenAttempts: boolean;
}

/** The agent-wide services that running a command on a node requires. */
export interface NodeServices {
  readonly channels: ChannelPool;
  readonly sharingDetector: SharingDetector;
  readonly forwarding: FileForwarding;
  readonly unusableNodes: UnusableNodes;
  readonly warmNodes: WarmNodes;
  /** The base environment for a new ssh. The request's environment overrides it. */
  readonly environment: NodeJS.ProcessEnv;
}

/** `finished` means that the client has received the command's outcome. */
export type AttemptResult = { readonly kind: 'finished' } | FailedAttempt;

/** An attempt that produced no outcome. The command has not run, unless `kind` is `lost` or `needs-local`. */
export interface FailedAttempt extends LostFiles {
  /**
   * - `unreachable`: no channel to the node could be opened.
   * - `files-unavailable`: the node cannot access the caller's files.
   * - `rejected`: another job has locked the CPUs, memory or GPUs without the daemon's knowledge, or
   *   the command arrived too late.
   * - `lost`: the command was sent, but its outcome is unknown, as when its lease has expired.
   * - `needs-local`: a recipe command has run, but can get make's result only on the local node.
   */
  readonly kind: 'unreachable' | 'files-unavailable' | 'rejected' | 'lost' | 'needs-local';
  readonly reason: string;
  /** Set if no final frame has arrived, so that `reason` does not say what became of the command. */
  readonly isUnconfirmed?: true;
}

/**
 * A replacement for ssh that ignores the destination and runs the command locally. The destination
 * and the command are appended as $0 and $1.
 */
const localShell = ['sh', '-c', 'exec sh -c "$1"'];

/**
 * Returns the quoted path of the dshexec that was installed with this agent. PATH may lack it, as
 * in a cron job that invokes dsh by its full path.
 */
function getInstalledDshexec(): string {
  return quoteForShell(join(dirname(process.argv[1]!), '..', 'bin', 'dshexec'));
}

/**
 * Tries to run the command through the runner on the chosen node, and resolves when the command has
 * exited or the attempt has failed.
 */
export async function runOnNode(
  invocation: Invocation,
  placement: RunnerPlacement,
  services: NodeServices,
): Promise<AttemptResult> {
  const { request } = invocation;
  const target = {
    destination: placement.destination,
    rttMs: placement.rttMs,
    onInstall: () => reportInstall(invocation, placement.node),
    remoteShell: placement.isLocal ? localShell : request.remoteShell,
    environment: {
      ...(placement.isLocal && { DSH_EXEC: getInstalledDshexec() }),
      ...services.environment,
      ...request.environment,
    },
  };
  const channel = await services.channels
    .open(target, request.only.length === 1)
    .catch(returnError);
  if (channel instanceof Error) {
    const hint = placement.similarNode ? ` (did you mean ${placement.similarNode}?)` : '';
    return { kind: 'unreachable', reason: `${channel.message}${hint}` };
  }
  if (placement.isLocal) {
    const launchParameters = planInputFile(request, () => true);
    return relayCommand(invocation, placement, channel, { launchParameters });
  }
  if (request.skipsMount) {
    const launchParameters = { ...planInputFile(request, () => false), usesNodeLogin: true };
    return relayCommand(invocation, placement, channel, { launchParameters });
  }
  let staleSharing: FilesystemSharing | undefined;
  for (;;) {
    const sharing = await services.sharingDetector
      .compare(channel, staleSharing)
      .catch(returnError);
    if (sharing instanceof Error) return toUnreachableAttempt(sharing);
    const files = await giveUpInOutage(
      channel,
      prepareFiles(request, { node: placement.node, channel, sharing }, services),
    ).catch(returnError);
    if (files instanceof Error && !channel.isConnected()) return toUnreachableAttempt(files);
    if (files instanceof Error) return { kind: 'files-unavailable', reason: files.message };
    services.warmNodes.record(placement.node, channel, files.stopSignal);
    const result = await relayCommand(invocation, placement, channel, files).finally(() =>
      files.release?.(),
    );
    // The node's mounts may have changed since `sharingDetector` compared them with the local
    // mounts. So compare them again and retry, but only once.
    const mayRepeat = !staleSharing && invocation.replay.obstacle === undefined;
    if (result.kind !== 'files-unavailable' || !mayRepeat) return result;
    staleSharing = sharing;
  }
}

/** Explains the delay to a person. A script's stderr stays as it would be without dsh. */
function reportInstall({ request, reply, isAbandoned }: Invocation, node: string): void {
  if (isAbandoned) return;
  const stderrPath = readLink(`/proc/${getWatchablePid(request)}/fd/2`) ?? '';
  if (request.verbosity > 0 || /^\/dev\/(?:pts\/|tty)/.test(stderrPath))
    reply({ type: 'notice', message: `${node}: installing dsh on first use` });
}

/** Waits for a command's files under a short lease, because the command can still run elsewhere. */
function giveUpInOutage(
  channel: Channel,
  preparation: Promise<CommandFiles>,
): Promise<CommandFiles> {
  return new Promise((resolve, reject) => {
    const releaseLease = channel.acquireLease(SHORT_LEASE_MS, {
      onLost() {
        reject(new Error('the connection was lost'));
        preparation.then(
          (files) => files.release?.(),
          () => {},
        );
      },
    });
    preparation.finally(releaseLease).then(resolve, reject);
  });
}

function returnError(error: Error): Error {
  return error;
}

function toUnreachableAttempt({ message }: Error): FailedAttempt {
  return { kind: 'unreachable', reason: message };
}

/** Sends the command to the runner and relays its frames until it exits. */
async function relayCommand(
  invocation: Invocation,
  placement: RunnerPlacement,
  channel: Channel,
  files: CommandFiles,
): Promise<AttemptResult> {
  const { node, reservation } = placement;
  const { request, relay } = invocation;
  const history = placement.isLocal ? undefined : invocation.history;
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
    const measurement = frame.type === 'exited' && frame.status === 0 && history?.finishRemoteRun();
    if (measurement) invocation.reply(measurement);
    const hasReason = frame.type === 'failed';
    invocation.reply(hasReason ? { ...frame, message: `${node}: ${frame.message}` } : frame);
    reservation.release(formatOutcome(frame));
  }

  const findNeed = (frame?: FinalFrame): string | undefined =>
    request.isRecipe && !placement.isLocal ? findLocalNeed(files, frame) : undefined;

  history?.startRemoteRun(node, channel.getRttMs());
  const result = await relay.run(createAttempt(request, placement, channel, files), {
    ...createOutageReporter(invocation, placement),
    observe: (frame) => history?.observe(frame),
    onStarted(pid) {
      invocation.sendAccepted?.();
      reservation.reportStarted(pid);
    },
    ...createClockChecks(invocation, node, files),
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
  if (result.kind === 'lost') {
    const need = findNeed();
    if (need) return toLocalRerun(invocation, files, need);
    const lostFiles = await fenceLostFiles(invocation, files);
    const reason = `connection lost: ${result.reason}`;
    return { kind: 'lost', reason, isUnconfirmed: true, ...lostFiles };
  }
  if (result.kind === 'not-sent') return toUnreachableAttempt(new Error('the connection was lost'));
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
  if (need) return toLocalRerun(invocation, files, need);
  if (outcome.type === 'lost')
    return { kind: 'lost', reason: outcome.message, ...(await fenceLostFiles(invocation, files)) };
  if (closeFiles || outcome.type === 'failed') reportOutcome(outcome);
  return { kind: 'finished' };
}

function createAttempt(
  request: JobRequest,
  { gpus, nice, isLocal, resourceLock }: RunnerPlacement,
  channel: Channel,
  files: CommandFiles,
): Attempt {
  const command = appendLaunchParameters(request.command, {
    resourceLock,
    minNice: isLocal ? 0 : nice,
    ...files.launchParameters,
    ...(gpus && { gpus: gpus.map(formatGpuLock), environmentOverrides: gpuEnvironment(gpus) }),
  });
  const leaseMs = request.leaseMs ?? (request.isRecipe ? SHORT_LEASE_MS : DEFAULT_LEASE_MS);
  return { channel, command, files, leaseMs, isDetached: request.detached !== undefined };
}

/** Returns the handlers that warn about clock skew. Call it when START is sent. */
function createClockChecks(
  invocation: Invocation,
  node: string,
  files: CommandFiles,
): Pick<RunHandlers, 'onNodeClock' | 'onNfsTimestamp'> {
  const startSentMs = Date.now();
  const check = (clockOwner: string | undefined, timeMs: number): void =>
    invocation.notifyOnce(
      'clock',
      checkClockSkew(invocation.request.command, clockOwner, timeMs, startSentMs),
    );
  return {
    onNodeClock: (timeMs) => (files.hasLocalTimestamps ? undefined : check(node, timeMs)),
    onNfsTimestamp: (timestampMs) => check(undefined, timestampMs),
  };
}

async function toLocalRerun(
  invocation: Invocation,
  files: CommandFiles,
  reason: string,
): Promise<FailedAttempt> {
  return { kind: 'needs-local', reason, ...(await fenceLostFiles(invocation, files)) };
}

async function fenceLostFiles(invocation: Invocation, files: CommandFiles): Promise<LostFiles> {
  invocation.isBetweenAttempts = true;
  // A detached job is retried as soon as it is reported as lost, so it must wait for any disk.
  const timeoutMs = invocation.request.detached === undefined ? undefined : UNLIMITED_TIMEOUT_MS;
  return { fence: await files.fence?.(timeoutMs), unobservedDirectory: files.unobservedDirectory };
}

function describeCancellation({ type }: FinalFrame): string {
  return type === 'timed-out'
    ? '--timeout has expired, and the outcome of the command is unknown'
    : 'the command will be stopped when it does, or when its lease expires';
}
