/** Tells the files that a node shares with this one from its own copies, which may be stale. */
import { join } from 'node:path';
import type { Host } from '../../ssh/remote-command.ts';
import { identify, type PathIdentity } from '../paths.ts';
import type { HandoverSession } from './session.ts';

/**
 * The relation of a node's file to the local one at the same path. A file that cannot be shown to
 * be `shared` is `separate`.
 */
export type Sharing = 'shared' | 'separate' | 'absent';

/** Compares absolute paths with the node's, in one request. */
export async function comparePaths(
  { call, peer }: HandoverSession,
  paths: readonly string[],
): Promise<ReadonlyMap<string, Sharing>> {
  const identities = await call('identify', paths);
  function compare(path: string, index: number): Sharing {
    const [local, remote] = [identify(path), identities[index]];
    if (!remote) return 'absent';
    return local && isShared(local, remote, peer.host) ? 'shared' : 'separate';
  }
  return new Map(paths.map((path, index) => [path, compare(path, index)]));
}

/** Returns whether `host` has the same file, and does not mount it from this machine. */
export function isShared(local: PathIdentity, remote: PathIdentity, host: Host): boolean {
  const hasSameInode = local.inode === remote.inode;
  if (local.filesystemId && local.filesystemId === remote.filesystemId) return hasSameInode;
  // On local disks, equal attributes only show that the hosts were cloned from one image.
  if (!local.isNetwork) return false;
  // No copy keeps the ctime. But NFS may have cached an old one, and sshfs invents inode numbers.
  if (hasSameInode && local.ctimeNs === remote.ctimeNs) return true;

  if (local.serverPath === undefined) return false;
  if (local.serverPath === remote.serverPath) return true;
  return isServedBy(host, remote.realPath, local.serverPath);
}

/** Returns whether `serverPath` names the file that `host` has at `path`. */
function isServedBy({ name, destination }: Host, path: string, serverPath: string): boolean {
  return [name, destination].some(
    (server) => join(`${withoutUser(server)}:`, path, '.') === withoutUser(serverPath),
  );
}

function withoutUser(destination: string): string {
  return destination.replace(/^[^:/]*@/, '');
}
