/**
 * Lets the file servers keep their descriptors on a disk while any command has its working
 * directory there, since the disk cannot be unmounted then anyway. Otherwise each would reopen its
 * cached files for every compile, which makes all others test those files for writers
 * (`native/fs/server/coherence/writer-checks.c`).
 */
import type { FileServer } from './file-server-process.ts';

/**
 * Registers a command that works below `mountPoint`, and returns the function to call once, just
 * before its `end`. For the last such command, that waits until all servers have released the disk.
 */
export type UseWorkingDisk = (server: FileServer, mountPoint: string) => () => Promise<void>;

/** Creates the reference counts that all sessions of an agent share. */
export function createWorkingDisks(): UseWorkingDisk {
  const disks = new Map<string, { commandCount: number; holders: Set<FileServer> }>();
  return (server, mountPoint) => {
    const disk = disks.get(mountPoint) ?? { commandCount: 0, holders: new Set() };
    disks.set(mountPoint, disk);
    disk.commandCount += 1;
    return async () => {
      disk.commandCount -= 1;
      if (disk.commandCount > 0) {
        disk.holders.add(server);
        server.post([`hold-disk ${mountPoint}`]);
      } else {
        disks.delete(mountPoint);
        await Promise.allSettled([...disk.holders].map((each) => each.send('release-disks')));
      }
    };
  };
}
