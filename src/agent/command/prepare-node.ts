/**
 * Makes one attempt to run a command on a chosen node: opens the channel, makes the caller's files
 * available on the node, and relays the command until it exits.
 */
import { dirname, join } from 'node:path';
import { quoteForShell } from '../../core/text/shell-command.ts';
import { readLink } from '../../system/read-files.ts';
import type { Channel } from '../transport/channel.ts';
import { SHORT_LEASE_MS } from '../transport/leases.ts';
import type { RunnerPlacement } from '../../core/command/placement.ts';
import type { CommandFiles } from '../filesystem/command-files.ts';
import { prepareFiles } from './prepare-files.ts';
import type { FilesystemSharing } from '../filesystem/mounts/shared-filesystems.ts';
import { getWatchablePid } from '../filesystem/session/fence.ts';
import { planInputFile } from '../filesystem/input-file.ts';
import { checkCommandPaths, checkDescriptors } from '../filesystem/local-only.ts';
import type { AttemptResult, FailedAttempt, Invocation } from './invocation.ts';
import { relayCommand } from './relay-command.ts';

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
): Promise<AttemptResult> {
  const { request, services } = invocation;
  const refusal = checkDescriptors(request, invocation.notifier);
  if (refusal !== undefined) return { kind: 'files-unavailable', reason: refusal };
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
    const reason = checkCommandPaths(request, invocation.notifier, sharing);
    if (reason !== undefined) return { kind: 'files-unavailable', reason };
    const files = await giveUpInOutage(
      channel,
      prepareFiles(invocation, placement.node, channel, sharing),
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
