/** Checks whether one path is on a filesystem that a remote node shares (`shared-filesystems.ts`). */
import type { BigIntStats } from 'node:fs';
import { stat } from 'node:fs/promises';
import { isDeepStrictEqual } from 'node:util';
import type { DeviceMutex } from '../../../os/mounts/device-mutex.ts';
import { findMount, getNetworkSource, type MountTable } from '../../../os/mounts/mount-table.ts';
import { readUser } from '../../../os/user.ts';
import type { Channel } from '../../transport/channel.ts';
import { type DirectoryId, statRemote } from './remote-stat.ts';
import type { SentinelFiles } from './sentinel-files.ts';

/** The mounts of the two nodes. */
interface MountTables {
  readonly localMounts: MountTable;
  readonly remoteMounts: MountTable;
  readonly isSameKernel: boolean;
}

interface Context extends MountTables {
  readonly channel: Channel;
  /** Whether `isSameMount` holds for every path that is compared. */
  readonly hasSameMounts: boolean;
  readonly sentinels: SentinelFiles;
  readonly withDeviceLock: DeviceMutex;
}

/** The directories that the two nodes have at one path. */
interface DirectoryPair {
  readonly path: string;
  readonly local: DirectoryId;
  readonly remote: DirectoryId;
}

/**
 * Creates a function that checks whether a path is shared. That function resolves with undefined if
 * the path is to be treated like its parent directory, as when it does not exist locally.
 */
export function createSharingCheck(
  context: Context,
): (path: string) => Promise<boolean | undefined> {
  const { channel, localMounts, remoteMounts, isSameKernel, hasSameMounts } = context;
  const resultsByDevicePair = new Map<string, Promise<boolean>>();
  const { home } = readUser();

  return async (path) => {
    const mounts = [localMounts, remoteMounts].map((each) => findMount(each, path));
    // A network filesystem may be dead, so it is touched only if the tables cannot decide.
    if (hasSameMounts && mounts[0]?.isNetwork) return true;

    const local = await statLocal(context, path);
    if (!local) return undefined;
    if (!isSameKernel && !mounts.some((mount) => mount?.isNetwork)) return false;

    const remote = await statRemote(channel, path);
    if (!remote) return (await isInaccessibleOnBothNodes(context, path)) ? undefined : false;
    // Some filesystem types assign different inode numbers on each node.
    if (local.ino !== remote.ino) {
      return (await probeWithSentinel(context, path, local.dev)) ?? false;
    }

    const devicePair = `${local.dev} ${remote.dev}`;
    if (!resultsByDevicePair.has(devicePair)) {
      resultsByDevicePair.set(devicePair, isSameFilesystem(context, { path, local, remote }, home));
    }
    const isShared = await resultsByDevicePair.get(devicePair)!;
    // The node binds only shared directories. A shared file is the same through either node.
    return isShared && !local.isDirectory() ? undefined : isShared;
  };
}

/** Returns whether both nodes run on one kernel, and their mount tables have equal entries for a path. */
export function isSameMount(
  { isSameKernel, localMounts, remoteMounts }: MountTables,
  path: string,
): boolean {
  const local = findMount(localMounts, path);
  return (
    isSameKernel && local !== undefined && isDeepStrictEqual(local, findMount(remoteMounts, path))
  );
}

/**
 * Returns whether a directory that the runner cannot enter is a common mount that the caller cannot
 * enter either, such as /boot/efi. Forwarding that would gain nothing.
 */
async function isInaccessibleOnBothNodes(context: Context, path: string): Promise<boolean> {
  return isSameMount(context, path) && !(await statLocal(context, `${path}/.`));
}

function statLocal(
  { localMounts, withDeviceLock }: Context,
  path: string,
): Promise<BigIntStats | undefined> {
  const device = findMount(localMounts, path)?.device ?? 0n;
  return withDeviceLock(device, () => stat(path, { bigint: true })).catch(() => undefined);
}

/**
 * Creates a sentinel file in `path` and returns whether the remote node sees it. Returns undefined
 * if the file cannot be created.
 */
async function probeWithSentinel(
  { channel, sentinels, withDeviceLock }: Context,
  path: string,
  device: bigint,
): Promise<boolean | undefined> {
  const name = await withDeviceLock(device, () => sentinels.create(path));
  if (name === undefined) return undefined;
  const remoteDirectory = await statRemote(channel, path, name).finally(() => {
    void withDeviceLock(device, () => sentinels.remove(path, name));
  });
  return remoteDirectory !== undefined;
}

/** Returns whether the local and remote filesystems at `path` are the same. */
async function isSameFilesystem(
  context: Context,
  { path, local, remote }: DirectoryPair,
  home: string,
): Promise<boolean> {
  // If the home directory is on this filesystem, put the sentinel file there rather than in
  // `path`. Creating a file modifies its directory, and tar(1) reports an error if a directory
  // changes while being archived.
  const containsLocalHome = (await statLocal(context, home))?.dev === local.dev;
  const containsBothHomes =
    containsLocalHome && (await statRemote(context.channel, home))?.dev === remote.dev;
  if (containsBothHomes) {
    const isSeenInHome = await probeWithSentinel(context, home, local.dev);
    if (isSeenInHome) return true;
  }

  const isSeen = await probeWithSentinel(context, path, local.dev);
  if (isSeen !== undefined) return isSeen;

  // No sentinel file can be created, so compare the mount sources or device numbers instead.
  const source = getNetworkSource(context.localMounts, path);
  if (source === '') return context.isSameKernel && local.dev === remote.dev;
  return source === getNetworkSource(context.remoteMounts, path);
}
