/**
 * The shared filesystem check: compares the mounts of the local node and a remote node, to detect
 * which filesystems they really share, as opposed to merely having the same paths.
 *
 * Paths prove nothing, and neither do inode numbers and timestamps, which are equal on nodes cloned
 * from one image. So the agent briefly creates a sentinel file with a random name, and the remote
 * node checks whether it sees that file (`sentinel-files.ts`). This happens once per filesystem and
 * node. The result is cached until the channel closes or the mounts change on either side, so later
 * commands need no check.
 */
import { stat } from 'node:fs/promises';
import { isInRunOrDevShm } from '../../../core/locality/paths.ts';
import { isInPersistentDirectory } from '../../../installation/private-directory.ts';
import { readUser } from '../../../os/user.ts';
import type { Channel } from '../../transport/channel.ts';
import {
  type DirectoryId,
  statRemote,
  type RemoteNodeInfo,
  readRemoteNodeInfo,
} from './remote-stat.ts';
import { readLocalMounts } from '../../../os/mounts/local-mounts.ts';
import {
  createDeviceMutex,
  type DeviceMutex,
  startInactivityTimeout,
} from '../../../os/mounts/device-mutex.ts';
import type { SentinelFiles } from './sentinel-files.ts';
import {
  findMount,
  findMountPoint,
  type MountTable,
  parseMountTable,
} from '../../../os/mounts/mount-table.ts';
import { MEDIA_DIRECTORY } from '../../../core/system-directories.ts';

/** The result of comparing the local mounts with those of a remote node. */
export interface FilesystemSharing extends RemoteNodeInfo {
  /**
   * The sequence number of this comparison. Each command carries this number, so that the runner
   * can reject a command if the node's mounts have changed since the comparison.
   */
  readonly mountGeneration: number;
  /** Maps each local or remote mount point to whether both nodes have the same filesystem at it. */
  readonly isSharedByMountPoint: ReadonlyMap<string, boolean>;
  /** The mount points that are read-only on the remote node. */
  readonly readOnlyMountPoints: readonly string[];
}

/**
 * Compares the local mounts with those of a channel's node, and caches the result.
 *
 * @param stale An earlier result that the runner rejected because the node's mounts have changed.
 * @throws If the connection is lost.
 */
export type SharingDetector = (
  channel: Channel,
  stale?: FilesystemSharing,
) => Promise<FilesystemSharing>;

/** Returns whether `path`, which must not contain symbolic links, is on a shared filesystem. */
export function isShared({ isSharedByMountPoint }: FilesystemSharing, path: string): boolean {
  return isSharedByMountPoint.get(findMountPoint(isSharedByMountPoint.keys(), path)) ?? false;
}

/**
 * Returns whether `path` is node-local, like /proc, /etc/hosts or dsh's own /var/tmp/dsh-UID, and
 * so is never forwarded.
 */
export function isNodeLocalPath(path: string): boolean {
  const nodeLocal = /^\/(?:proc|sys|dev|etc\/(?:hosts|hostname|resolv\.conf))(?:\/|$)/;
  return nodeLocal.test(path) || isInRunOrDevShm(path) || isInPersistentDirectory(path);
}

/**
 * Creates a detector with an empty cache.
 *
 * @param timeoutMs How long to wait for each filesystem before treating it as not shared.
 */
export function createSharingDetector(
  sentinels: SentinelFiles,
  timeoutMs = SHARING_TIMEOUT_MS,
): SharingDetector {
  interface CachedComparison {
    readonly localMountinfo: string;
    readonly result: Promise<FilesystemSharing>;
  }
  const cache = new Map<Channel, CachedComparison>();
  const withDeviceLock = createDeviceMutex();
  let lastGeneration = 0;

  return async (channel, stale) => {
    const { mountinfo: localMountinfo, mounts } = readLocalMounts();
    const cached = cache.get(channel);
    // The runner may reject several commands because of the same stale result. The first of those
    // commands starts a new comparison, and the others reuse that comparison.
    if (cached?.localMountinfo === localMountinfo && (!stale || (await cached.result) !== stale)) {
      return cached.result;
    }
    if (!cached) void channel.closed.then(() => cache.delete(channel));
    lastGeneration += 1;
    const invalidate = (): void => void cache.delete(channel);
    const result = compareMounts(channel, mounts, lastGeneration, {
      sentinels,
      withDeviceLock,
      timeoutMs: timeoutMs + SHARING_ROUND_TRIPS * channel.getRttMs(),
      onSharedAfterTimeout: invalidate,
    });
    cache.set(channel, { localMountinfo, result });
    result.catch(invalidate);
    return result;
  };
}

interface ComparisonContext {
  readonly sentinels: SentinelFiles;
  readonly withDeviceLock: DeviceMutex;
  readonly timeoutMs: number;
  /** Called when a filesystem that timed out turns out to be shared after all. */
  readonly onSharedAfterTimeout: () => void;
}

/** A filesystem that is unresponsive on either node counts as not shared until it responds. */
const SHARING_TIMEOUT_MS = 1000;
/** The most queries that the check of one filesystem sends in sequence. */
const SHARING_ROUND_TRIPS = 4;

async function compareMounts(
  channel: Channel,
  localMounts: MountTable,
  mountGeneration: number,
  context: ComparisonContext,
): Promise<FilesystemSharing> {
  const { mountinfo, ...remoteNode } = await readRemoteNodeInfo(channel);
  const remoteMounts = parseMountTable(mountinfo);
  const { timedOut, withDeviceLock } = startInactivityTimeout(
    context.timeoutMs,
    context.withDeviceLock,
  );
  const checkShared = createSharingCheck(channel, localMounts, remoteMounts, remoteNode, {
    ...context,
    withDeviceLock,
  });
  const isSharedByMountPoint = new Map<string, boolean>();
  const paths = new Set([
    '/',
    '/run',
    '/dev/shm',
    MEDIA_DIRECTORY,
    ...localMounts.keys(),
    ...remoteMounts.keys(),
  ]);
  await Promise.all(
    [...paths].map(async (path) => {
      if (isNodeLocalPath(path) && path !== '/run' && path !== '/dev/shm') return;
      const check = checkShared(path);
      const checkResult = await Promise.race([check, timedOut]);
      if (checkResult !== undefined) isSharedByMountPoint.set(path, checkResult === true);
      if (checkResult === 'timed-out') {
        void check.then(
          (isSharedAfterAll) => isSharedAfterAll && context.onSharedAfterTimeout(),
          () => {},
        );
      }
    }),
  );
  return {
    mountGeneration,
    ...remoteNode,
    isSharedByMountPoint,
    readOnlyMountPoints: [...isSharedByMountPoint.keys()].filter(
      (path) => findMount(remoteMounts, path)?.isReadOnly,
    ),
  };
}

/**
 * Creates a function that checks whether a path is shared. That function resolves with undefined if
 * the path does not exist locally.
 */
function createSharingCheck(
  channel: Channel,
  localMounts: MountTable,
  remoteMounts: MountTable,
  { isSameKernel }: RemoteNodeInfo,
  { sentinels, withDeviceLock }: Omit<ComparisonContext, 'onSharedAfterTimeout'>,
): (path: string) => Promise<boolean | undefined> {
  const resultsByDevicePair = new Map<string, Promise<boolean>>();
  const { home } = readUser();

  function statLocal(path: string): Promise<DirectoryId | undefined> {
    const device = findMount(localMounts, path)?.device ?? 0n;
    return withDeviceLock(device, () => stat(path, { bigint: true })).catch(() => undefined);
  }

  /**
   * Creates a sentinel file in `path` and returns whether the remote node sees it. Returns
   * undefined if the file cannot be created.
   */
  async function probeWithSentinel(path: string, device: bigint): Promise<boolean | undefined> {
    const name = await withDeviceLock(device, () => sentinels.create(path));
    if (name === undefined) return undefined;
    const remoteDirectory = await statRemote(channel, path, name).finally(() => {
      void withDeviceLock(device, () => sentinels.remove(path, name));
    });
    return remoteDirectory !== undefined;
  }

  /** Returns whether the local and remote filesystems at `path` are the same. */
  async function isSameFilesystem(
    path: string,
    local: DirectoryId,
    remote: DirectoryId,
  ): Promise<boolean> {
    // If the home directory is on this filesystem, put the sentinel file there rather than in
    // `path`. Creating a file modifies its directory, and tar(1) reports an error if a directory
    // changes while being archived.
    const containsLocalHome = (await statLocal(home))?.dev === local.dev;
    const containsBothHomes =
      containsLocalHome && (await statRemote(channel, home))?.dev === remote.dev;
    const isSeen =
      (containsBothHomes && (await probeWithSentinel(home, local.dev))) ||
      (await probeWithSentinel(path, local.dev));
    if (isSeen !== undefined) return isSeen;
    // No sentinel file can be created, so compare the mount sources or device numbers instead.
    const source = getNetworkSource(localMounts, path);
    return source === ''
      ? isSameKernel && local.dev === remote.dev
      : source === getNetworkSource(remoteMounts, path);
  }

  return async (path) => {
    const local = await statLocal(path);
    if (!local) return undefined;
    const mounts = [localMounts, remoteMounts].map((each) => findMount(each, path));
    if (!isSameKernel && !mounts.some((mount) => mount?.isNetwork)) return false;
    const remote = await statRemote(channel, path);
    if (!remote) return false;
    // Some filesystem types assign different inode numbers on each node.
    if (local.ino !== remote.ino) return (await probeWithSentinel(path, local.dev)) ?? false;
    const devicePair = `${local.dev} ${remote.dev}`;
    if (!resultsByDevicePair.has(devicePair)) {
      resultsByDevicePair.set(devicePair, isSameFilesystem(path, local, remote));
    }
    return resultsByDevicePair.get(devicePair)!;
  };
}

/**
 * Returns the mount's network source, `server:/path` or `//server/share`, or an empty string.
 * Loopback addresses do not count, because they mean a different host on each node.
 */
function getNetworkSource(mounts: MountTable, path: string): string {
  const source = findMount(mounts, path)?.source ?? '';
  const namesServer = /^[^/]+:|^\/\//.test(source);
  return namesServer && !/^(?:\/\/)?(?:127\.|localhost|\[::1\])/.test(source) ? source : '';
}
