/** The local node's mounts, and file operations that a dead one cannot hold up for other commands. */
import { readFileSync } from 'node:fs';
import { createDeviceMutex } from './device-mutex.ts';
import { findMount, type MountTable, parseMountTable } from './mount-table.ts';

let latest: { readonly mountinfo: string; readonly mounts: MountTable } | undefined;
const withDeviceLock = createDeviceMutex();

/** Reads /proc/self/mountinfo. Returns the same object until the mounts change. */
export function readLocalMounts(): NonNullable<typeof latest> {
  const mountinfo = readFileSync('/proc/self/mountinfo', 'utf8');
  if (latest?.mountinfo !== mountinfo) latest = { mountinfo, mounts: parseMountTable(mountinfo) };
  return latest;
}

/**
 * Runs a file operation, one at a time for each network or FUSE filesystem. However many commands
 * name paths on a dead mount, they then occupy only one of Node.js's threads.
 *
 * @param path The operation's path, whose directory must be free of symbolic links.
 */
export function withMountLock<T>(path: string, operation: () => Promise<T>): Promise<T> {
  // Each remote command has just read the mounts (`shared-filesystems.ts`).
  const mount = findMount((latest ?? readLocalMounts()).mounts, path);
  return mount?.isNetwork ? withDeviceLock(mount.device, operation) : operation();
}
