/** Refuses a snapshot whose results would not outlast the caller's absence, or a restart of its host. */
import { formatSuggestion } from '../../core/text/shell-command.ts';
import { splitRemoteShellCommand } from '../../ssh/shell-options.ts';
import { identify } from '../paths.ts';
import type { HandoverSession } from './session.ts';

/** Where providers mount a container's volume. */
const VOLUME_PATHS = ['/workspace', '/data', '/persistent', '/storage'];

/**
 * Throws if a new snapshot needs this machine, or may be erased although the user has not chosen its place.
 *
 * @param dataHome The host's XDG_DATA_HOME, or an empty string.
 */
export async function checkDurable(
  session: HandoverSession,
  path: string,
  { dataHome, remoteShell }: { readonly dataHome: string; readonly remoteShell: string },
): Promise<void> {
  const { node } = session;
  const [remote] = await session.call('identify', [path]);
  const local = identify(path);
  if (remote?.isNetwork && local?.isNetwork === false) {
    throw new Error(
      `cannot keep the snapshot in ${path}, because ${node} mounts that path from this machine; set XDG_DATA_HOME on ${node} to another directory (see FILES in dshctl(1))`,
    );
  }
  // If the caller has the same disk, fetching makes the results no safer.
  const isOnCallersDisk = local !== null && local.filesystemId === remote?.filesystemId;
  const isErasable = remote?.isOnContainerDisk || remote?.isInMemory;
  if (!isErasable || isOnCallersDisk || dataHome !== '') return;

  const volume = await findVolume(session);
  const script = `echo export XDG_DATA_HOME=${volume ?? '$HOME/.local/share'} >>.bashrc`;
  const login = [...splitRemoteShellCommand(remoteShell), session.peer.host.destination];
  const place = remote.isInMemory ? 'in memory' : "on a container's own disk";
  const choice = volume ? `to keep them in ${volume}` : 'to accept that, and fetch them in time';
  throw new Error(
    `${node} would keep the results ${place}, which a restart may erase; ${choice}, run: ${formatSuggestion([...login, script])}`,
  );
}

async function findVolume(session: HandoverSession): Promise<string | undefined> {
  const [root, ...candidates] = await session.call('identify', ['/', ...VOLUME_PATHS]);
  return VOLUME_PATHS.find((_, at) => {
    const candidate = candidates[at];
    return candidate && candidate.filesystemId !== root?.filesystemId;
  });
}
