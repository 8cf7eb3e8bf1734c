/** Opens a channel to any host that ssh can reach, and installs the runner on it if necessary. */
import { machine } from 'node:os';
import { parseMissingRunner } from '../../core/text/remote-programs.ts';
import { explainSshError } from '../../core/text/ssh-errors.ts';
import { checkPlatform } from '../../system/installation.ts';
import { recordUsedHost } from '../../system/used-hosts.ts';
import type { Channel } from './channel.ts';
import { installRunner } from './install-runner.ts';
import type { SshTarget } from './ssh.ts';

/** The errors with which a host's own installation turns out to be incompatible. */
const versionSkewPattern = /^dshexec: expected --serve|^its dshexec uses protocol version/;

/**
 * Calls `open`. If the host has no compatible runner, installs one and calls `open` again.
 *
 * @throws A one-line reason, with the fix if that is known.
 */
export async function bootstrapChannel(
  target: SshTarget,
  open: () => Promise<Channel>,
  shutdown: AbortSignal,
  onInstall?: () => void,
): Promise<Channel> {
  const { destination, remoteShell, environment } = target;
  const result = await open().catch((error: Error) => error.message);
  if (typeof result !== 'string') return result;
  const platform = versionSkewPattern.test(result)
    ? (['Linux', machine()] as const)
    : parseMissingRunner(result);
  if (!platform || environment['DSH_EXEC']) {
    throw new Error(appendFix(destination, result));
  }
  checkPlatform(...platform);
  onInstall?.();
  void recordUsedHost({ destination, remoteShell });
  await installRunner(target, platform[1], shutdown).catch((error: Error) => {
    throw new Error(`cannot install dsh: ${error.message}`);
  });
  return open();
}

/** ssh's own message is enough for a network error, but does not say that dsh cannot prompt. */
function appendFix(destination: string, reason: string): string {
  const { check = 'connection', fix } = explainSshError(destination, reason) ?? {};
  return check === 'connection' ? reason : `${reason.replace(/\.$/, '')}; ${fix}`;
}
