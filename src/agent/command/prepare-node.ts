/** Prepares a chosen node for a command: opens the channel, and makes the caller's files available. */
import { dirname, join } from 'node:path';
import type { StartFailure } from '../../core/command/command-state.ts';
import { quoteForShell } from '../../core/text/shell-command.ts';
import { ForwardingError } from '../../core/wire/forwarding-error.ts';
import { readLink } from '../../os/read-files.ts';
import { logIfBug } from '../log.ts';
import type { Channel } from '../transport/channel.ts';
import { SHORT_LEASE_MS } from '../transport/leases.ts';
import type { SshTarget } from '../transport/ssh.ts';
import type { RunnerPlacement } from '../../core/command/placement.ts';
import type { CommandFiles } from '../filesystem/session/command-files.ts';
import { prepareFiles, UnforwardableError } from './prepare-files.ts';
import type { FilesystemSharing } from '../filesystem/mounts/shared-filesystems.ts';
import { getWatchablePid } from '../filesystem/session/fence.ts';
import { planInputFile } from '../filesystem/input-file.ts';
import { checkCommandPaths, checkDescriptors } from '../filesystem/local-only.ts';
import { MissingDirectoryError } from '../filesystem/mounts/node-directories.ts';
import { accessHost, type HostAccess } from './host-trust.ts';
import type { Invocation } from './invocation.ts';
import { planHelperLogin, planNodeLogin } from './node-login.ts';
import { prepareSyncedFiles } from './synced-files.ts';

/** A node that is ready to receive START. */
export interface PreparedNode extends HostAccess {
  readonly placement: RunnerPlacement;
  readonly files: CommandFiles;
  /**
   * Which filesystems the node shares. Absent for the local node, and with --no-mount or --sync.
   */
  readonly sharing?: FilesystemSharing;
}

interface RemoteFailure extends StartFailure {
  /** Whether dsh's programs have vanished from the node since the channel was opened. */
  readonly isNotInstalled?: boolean;
}

/**
 * A replacement for ssh that ignores the destination and runs the command locally. The destination
 * and the command are appended as $0 and $1.
 */
const localShell = ['sh', '-c', 'exec sh -c "$1"'];

const NO_FILES: CommandFiles = { launchParameters: {} };

/** Resolves when the node's runner could start the command, or with the reason why it cannot. */
export async function prepareNode(
  invocation: Invocation,
  placement: RunnerPlacement,
  mayReinstall = true,
): Promise<PreparedNode | StartFailure> {
  const { request } = invocation;
  const refusal = checkDescriptors(request, invocation.notifier);
  if (refusal !== undefined) return { kind: 'files-unavailable', reason: refusal };

  const access = await accessHost(
    invocation,
    placement,
    createTarget(invocation, placement),
    (target) => openChannel(invocation, placement, target),
  );
  if ('reason' in access) return access;

  const { channel } = access;
  if (placement.isLocal) {
    const launchParameters = planInputFile(request, () => true);
    return { placement, channel, files: { launchParameters } };
  }
  if (request.files !== 'mount') return prepareWithoutMount(invocation, placement, access);

  const result = await prepareRemoteNode(invocation, { placement, channel });
  if (mayReinstall && 'reason' in result && result.isNotInstalled) {
    // A new channel installs the programs.
    channel.retire();
    return prepareNode(invocation, placement, false);
  }
  return result;
}

async function openChannel(
  { request, services }: Invocation,
  { suggestion }: RunnerPlacement,
  target: SshTarget,
): Promise<Channel | StartFailure> {
  const isOnlyChoice = request.only.length === 1;
  const channel = await services.channels.open(target, isOnlyChoice).catch(returnError);
  if (!(channel instanceof Error)) return channel;
  const hint = suggestion ? ` (did you mean ${suggestion}?)` : '';
  return { kind: 'unreachable', reason: `${channel.message}${hint}` };
}

async function prepareWithoutMount(
  invocation: Invocation,
  placement: RunnerPlacement,
  access: HostAccess,
): Promise<PreparedNode | StartFailure> {
  const { request, notifier } = invocation;
  const { channel } = access;
  const { node } = placement;
  const isHelper = request.environment['DSH_SHOW'] === 'internal';
  const [login, files] = await Promise.all([
    (isHelper ? planHelperLogin(node, channel) : planNodeLogin(node, channel, notifier)).catch(
      returnError,
    ),
    request.files === 'sync' ? prepareSyncedFiles({ ...access, invocation, node }) : NO_FILES,
  ]);
  if ('reason' in files) return files;
  if (login instanceof Error) {
    files.release?.();
    return { kind: 'unreachable', reason: login.message };
  }
  const input = planInputFile(request, () => false);
  const launchParameters = { ...input, ...login, ...files.launchParameters };
  return { ...access, placement, files: { ...files, launchParameters } };
}

/**
 * Prepares a remote node as `prepareNode` does, on an open channel. A `sharing` that is passed in
 * has proved to be stale.
 */
export async function prepareRemoteNode(
  invocation: Invocation,
  { placement, channel, sharing: stale }: Omit<PreparedNode, 'files'>,
): Promise<PreparedNode | RemoteFailure> {
  const { request, notifier, services } = invocation;
  const sharing = await services.detectSharing(channel, stale).catch(returnError);
  if (sharing instanceof Error) return { kind: 'unreachable', reason: sharing.message };
  const reason = checkCommandPaths(request, notifier, sharing);
  if (reason !== undefined) return { kind: 'files-unavailable', reason };

  const preparation = prepareFiles(invocation, { node: placement.node, channel, sharing });
  const files = await giveUpInOutage(channel, preparation).catch(returnError);
  if (files instanceof UnforwardableError) return { kind: 'unforwardable', reason: files.message };
  if (files instanceof MissingDirectoryError) {
    return { kind: 'refused', reason: files.message, isFinal: true };
  }
  if (files instanceof Error) {
    const kind = channel.isConnected() ? 'files-unavailable' : 'unreachable';
    const isNotInstalled = files.cause instanceof ForwardingError && files.cause.isNotInstalled;
    return { kind, reason: files.message, isNotInstalled };
  }

  services.warmNodes.record(placement.node, channel, files.stopSignal);
  return { placement, channel, files, sharing };
}

function createTarget(invocation: Invocation, placement: RunnerPlacement): SshTarget {
  const { request, services } = invocation;
  return {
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
}

/**
 * Returns the quoted path of the dshexec that was installed with this agent. PATH may lack it, as
 * in a cron job that invokes dsh by its full path.
 */
function getInstalledDshexec(): string {
  return quoteForShell(join(dirname(process.argv[1]!), '..', 'bin', 'dshexec'));
}

/** Explains the delay to a person. A script's stderr stays as it would be without dsh. */
function reportInstall({ request, reply }: Invocation, node: string): void {
  const stderrPath = readLink(`/proc/${getWatchablePid(request)}/fd/2`) ?? '';
  const isTerminal = stderrPath.startsWith('/dev/pts/') || stderrPath.startsWith('/dev/tty');
  if (request.verbosity > 0 || isTerminal) {
    reply({ type: 'notice', message: `${node}: installing dsh on first use` });
  }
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
  logIfBug(error);
  return error;
}
