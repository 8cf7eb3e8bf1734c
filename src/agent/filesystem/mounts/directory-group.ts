/**
 * Keeps commands in another group's directory off the nodes without uidmap, where that group would
 * appear as the user's primary one.
 */
import { stat } from 'node:fs/promises';
import type { JobRequest } from '../../request.ts';
import { withMountLock } from '../../../os/mounts/local-mounts.ts';

const SETGID_BIT = 0o2000;

/**
 * Returns whether placement must skip the nodes that map a single ID. It does not if the user has
 * chosen the nodes, or if no new file could get the directory's group, as in /tmp.
 */
export async function needsIdMap({ directory, only, files }: JobRequest): Promise<boolean> {
  if (only.length > 0 || files !== 'mount') return false;
  const status = await withMountLock(directory, () => stat(directory)).catch(() => undefined);
  if (status === undefined || status.gid === process.getgid!()) return false;
  return (
    process.getgroups!().includes(status.gid) ||
    (status.mode & SETGID_BIT) !== 0 ||
    process.getuid!() === 0
  );
}
