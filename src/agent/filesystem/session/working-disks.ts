/**
 * Lets the file servers keep their descriptors on a disk while any command has its working
 * directory there, since the disk cannot be unmounted then anyway. Otherwise each would reopen its
 * cached files for every compile, which makes all others test those files for writers
 * (`native/fs/server/coherence/writer-checks.c`).
 */
import type { MountOptions } from '../mounts/mount-plan.ts';
import { findMountPoint } from '../../../os/mounts/mount-table.ts';
import type { FilesystemSharing } from '../mounts/shared-filesystems.ts';
import type { FileServer } from './file-server-process.ts';
import { isWithin } from '../../../core/text/path.ts';

/** The disks in use, by mount point. */
const disks = new Map<string, { commandCount: number; holders: Set<FileServer> }>();

/**
 * Registers a command, and returns the function to call once, just before its `end`. For the last
 * command on a disk, that function waits until all servers have released it. Returns undefined for
 * the mounts of `/` and the home directory, which are never released.
 */
export function useWorkingDisk(
  server: FileServer,
  sharing: FilesystemSharing,
  { directory, home }: MountOptions,
): (() => Promise<void>) | undefined {
  const mountPoint = findMountPoint(sharing.isSharedByMountPoint.keys(), directory);
  if (isWithin(home, mountPoint)) return undefined;

  const disk = disks.get(mountPoint) ?? { commandCount: 0, holders: new Set() };
  disks.set(mountPoint, disk);
  disk.commandCount += 1;

  return async () => {
    disk.commandCount -= 1;
    if (disk.commandCount > 0) {
      disk.holders.add(server);
      server.post([`hold-disk ${mountPoint}`]);
      return;
    }
    disks.delete(mountPoint);
    await Promise.allSettled([...disk.holders].map((each) => each.send('release-disks')));
  };
}
