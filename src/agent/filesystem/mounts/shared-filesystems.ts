/**
 * The shared filesystem check: compares the mounts of the local node and a remote node, to detect
 * which filesystems they really share, as opposed to merely having the same paths.
 *
 * Paths prove nothing, and neither do inode numbers and timestamps, which are equal on nodes cloned
 * from one image. So the agent briefly creates a sentinel file with a random name, and the remote
 * node checks whether it sees that file (`sharing-check.ts`). This happens once per filesystem and
 * node. The result is cached until the channel closes or the mounts change on either side, so later
 * commands need no check.
 *
 * A network filesystem that the user cannot write counts as shared if both nodes mount the same
 * server and path. Nodes on one kernel, such as those of the demo, can also compare their mount
 * tables, where equal entries are the same mount. That decides for a mount that the user may not
 * enter, such as /boot/efi. If the whole tables are equal, it also decides for network filesystems,
 * which may be dead and are then never touched.
 */
import { isInRunOrDevShm } from '../../../core/locality/paths.ts';
import { isInPersistentDirectory } from '../../../installation/private-directory.ts';
import type { Channel } from '../../transport/channel.ts';
import { type RemoteNodeInfo, readRemoteNodeInfo } from './remote-stat.ts';
import { isNetworkDevice, readLocalMounts } from '../../../os/mounts/local-mounts.ts';
import {
  createScanMutex,
  type DeviceMutex,
  startInactivityTimeout,
} from '../../../os/mounts/device-mutex.ts';
import type { SentinelFiles } from './sentinel-files.ts';
import { createSharingCheck, isSameMount } from './sharing-check.ts';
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
  const withDeviceLock = createScanMutex(isNetworkDevice);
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
    const invalidate = () => cache.delete(channel);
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

/**
 * The default time limit for a filesystem to respond. A filesystem that is unresponsive on either
 * node counts as not shared until it responds.
 */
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
  const paths = listComparedPaths(localMounts, remoteMounts);
  const tables = { localMounts, remoteMounts, isSameKernel: remoteNode.isSameKernel };
  const checkShared = createSharingCheck({
    ...tables,
    hasSameMounts: paths.every((path) => isSameMount(tables, path)),
    channel,
    sentinels: context.sentinels,
    withDeviceLock,
  });

  const isSharedByMountPoint = new Map<string, boolean>();
  await Promise.all(
    paths.map(async (path) => {
      const check = checkShared(path);
      const checkResult = await Promise.race([check, timedOut]);
      if (checkResult !== undefined) isSharedByMountPoint.set(path, checkResult === true);
      if (checkResult === 'timed-out') void awaitLateResult(check, context);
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

function listComparedPaths(localMounts: MountTable, remoteMounts: MountTable): string[] {
  const paths = new Set([
    '/',
    '/run',
    '/dev/shm',
    MEDIA_DIRECTORY,
    ...localMounts.keys(),
    ...remoteMounts.keys(),
  ]);
  return [...paths].filter(
    (path) => !isNodeLocalPath(path) || path === '/run' || path === '/dev/shm',
  );
}

async function awaitLateResult(
  check: Promise<boolean | undefined>,
  { onSharedAfterTimeout }: ComparisonContext,
): Promise<void> {
  const isSharedAfterAll = await check.catch(() => false);
  if (isSharedAfterAll) onSharedAfterTimeout();
}
