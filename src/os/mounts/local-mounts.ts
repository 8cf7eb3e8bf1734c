/** The local node's mounts, and file operations that a dead one cannot hold up for other commands. */
import { readFileSync } from 'node:fs';
import { createDeviceMutex } from './device-mutex.ts';
import { findMount, type MountTable, parseMountTable } from './mount-table.ts';

/** The text of /proc/self/mountinfo, and its table. */
export interface LocalMounts {
  readonly mountinfo: string;
  readonly mounts: MountTable;
}

let latest: LocalMounts | undefined;
const withDeviceLock = createDeviceMutex();

/** Reads /proc/self/mountinfo. Returns the same object until the mounts change. */
export function readLocalMounts(): LocalMounts {
  const mountinfo = readFileSync('/proc/self/mountinfo', 'utf8');
  if (latest?.mountinfo !== mountinfo) latest = { mountinfo, mounts: parseMountTable(mountinfo) };
  return latest;
}

/** Returns the latest result, which each remote command has just renewed (`shared-filesystems.ts`). */
export function getLocalMounts(): LocalMounts {
  return latest ?? readLocalMounts();
}

/** Returns whether a device number is that of a local mount of a network or FUSE filesystem. */
export function isNetworkDevice(device: bigint): boolean {
  return [...getLocalMounts().mounts.values()].some(
    (mount) => mount.device === device && mount.isNetwork,
  );
}

/**
 * Runs a file operation, one at a time for each network or FUSE filesystem. However many commands
 * name paths on a dead mount, they then occupy only one of Node.js's threads.
 *
 * @param path The operation's path, whose directory must be free of symbolic links.
 */
export function withMountLock<T>(path: string, operation: () => Promise<T>): Promise<T> {
  const mount = findMount(getLocalMounts().mounts, path);
  return mount?.isNetwork ? withDeviceLock(mount.device, operation) : operation();
}
