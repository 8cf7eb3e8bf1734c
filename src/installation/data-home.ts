/**
 * Remembers each host's XDG_DATA_HOME, below which it keeps snapshots and workspaces. The record is
 * local, because a container that restarts keeps its volume, but loses the profile that names it.
 */
import { listUsedHosts, recordUsedHost } from './used-hosts.ts';

/** The value of XDG_DATA_HOME if it is unset, relative to the home directory. */
export const DEFAULT_DATA_HOME = '.local/share';

/** Returns the values that a host's XDG_DATA_HOME has had, the latest first. */
export function listDataHomes(destination: string): string[] {
  return listUsedHosts()
    .flatMap((host) => (host.destination === destination && host.dataHome) || [])
    .sort((one, other) => other.usedMs - one.usedMs)
    .map(({ path }) => path);
}

/**
 * Records the directory that a host has used in place of `~/.local/share`.
 *
 * @param path Empty if it has used that default.
 * @returns A notice if it has done so because the remembered directory is unusable.
 */
export async function recordDataHome(
  destination: string,
  path: string,
): Promise<string | undefined> {
  const [last] = listDataHomes(destination);
  if (path === '') {
    return (
      last &&
      `${destination} has no writable ${last} anymore, so new files go to its ~/${DEFAULT_DATA_HOME}; mount that directory, or set XDG_DATA_HOME there`
    );
  }
  if (path !== last) {
    await recordUsedHost({ destination, remoteShell: [], dataHome: { path, usedMs: Date.now() } });
  }
  return undefined;
}
