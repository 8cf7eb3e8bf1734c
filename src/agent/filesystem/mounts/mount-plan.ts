/**
 * Plans the mount namespace of a remote command. The command sees the caller's `/`, except for
 * node-local paths. These are fixed paths such as /proc, plus any directories that the user or the
 * node's administrator has declared node-local.
 */
import { dirname } from 'node:path';
import { isInRunOrDevShm } from '../../../core/locality/paths.ts';
import {
  programDirectories,
  systemDirectories,
  MEDIA_DIRECTORY,
} from '../../../core/system-directories.ts';
import { findMountPoint } from '../../../os/mounts/mount-table.ts';
import { isNodeLocalPath, isShared, type FilesystemSharing } from './shared-filesystems.ts';
import { isWithin } from '../../../core/text/path.ts';

/** The parts of a request that determine its mount namespace. */
export interface MountOptions {
  /** The working directory, with symbolic links resolved. */
  readonly directory: string;
  readonly home: string;
  /** The directories given with --node-dir. */
  readonly nodeDirectories: readonly string[];
  /**
   * The directories of --node-dir whose files are in the node's storage (`node-storage.ts`), at
   * `source`. Undefined if the command line has no --node-dir.
   */
  readonly storage?: readonly Record<'path' | 'source' | 'lock', string>[];
  /**
   * Whether to use the remote node's system directories (/usr, /etc and so on), as with
   * --node-system.
   */
  readonly usesNodeSystem: boolean;
  /** Whether the user has asked for socket forwarding, which needs a mount namespace. */
  readonly needsSockets?: boolean;
}

/**
 * Where the files at a path come from: a directory on the remote node (`node`), a single file on
 * the remote node (`node-file`), or the local node through file forwarding (`caller`).
 */
type MountSource = 'node' | 'node-file' | 'caller';

/**
 * Maps each mount point to the source of the files at and below it. Any other path has the source
 * of its nearest ancestor, and the source of `/` is `caller`.
 */
export type MountPlan = ReadonlyMap<string, MountSource>;

const programPathPattern = new RegExp(`^/(?:${programDirectories.join('|')})/`);
const systemPathPattern = new RegExp(`^(?!/var/tmp/)/(?:${systemDirectories.join('|')})/`);

/**
 * The files that configure name resolution. They are node-local because hostnames may differ
 * between the nodes' networks, and a node may use DNS resolvers that only it can reach.
 */
const nameServiceFiles = ['/etc/hosts', '/etc/hostname', '/etc/resolv.conf'];

/** Returns the mounts that make up the command's namespace. */
export function planMounts(sharing: FilesystemSharing, options: MountOptions): MountPlan {
  const plan = new Map<string, MountSource>();
  const parentsFirst = [...sharing.isSharedByMountPoint].sort(
    ([one], [other]) => one.length - other.length,
  );
  for (const [path, isSharedMount] of parentsFirst) {
    if (path === '/' || isNodeLocalPath(path)) continue;
    const source = isSharedMount ? 'node' : 'caller';
    if (source !== getMountSource(plan, path) || path === MEDIA_DIRECTORY) plan.set(path, source);
  }

  for (const path of listNodeDirectories(sharing, options)) plan.set(path, 'node');
  // If the command uses the remote node's system directories, these files are node-local already.
  if (!options.usesNodeSystem) {
    for (const path of nameServiceFiles) plan.set(path, 'node-file');
  }
  return plan;
}

/** Returns where the files at an absolute path come from. */
export function getMountSource(plan: MountPlan, path: string): MountSource {
  return plan.get(findMountPoint(plan.keys(), path)) ?? 'caller';
}

/**
 * Returns whether the command needs file forwarding. Forwarding is unnecessary if every file that
 * the command may use is either shared or node-local.
 */
export function needsForwarding(sharing: FilesystemSharing, options: MountOptions): boolean {
  if (options.needsSockets) return true;
  const nodeDirectories = listNodeDirectories(sharing, options);
  const { directory, home, usesNodeSystem } = options;
  const requiredPaths = usesNodeSystem
    ? [directory, home]
    : [...sharing.isSharedByMountPoint.keys()];
  return !requiredPaths.every(
    (path) =>
      // A command that runs in `/` with --node-system gets the remote node's `/`.
      (usesNodeSystem && path === '/') ||
      isNodeLocalPath(path) ||
      isShared(sharing, path) ||
      nodeDirectories.some((each) => isWithin(path, each)),
  );
}

/**
 * Returns the directories in which a command can change files without the file server's knowledge,
 * and where a run on another node might see those changes.
 */
export function listUnobservedDirectories(
  sharing: FilesystemSharing,
  options: MountOptions,
): readonly string[] {
  const sharedPaths = [...sharing.isSharedByMountPoint].flatMap(([path, isSharedMount]) =>
    isSharedMount && !isNodeLocalPath(path) && !sharing.readOnlyMountPoints.includes(path)
      ? [path]
      : [],
  );
  // A directory that is declared node-local is often a network filesystem.
  return [...sharedPaths, ...listNodeDirectories(sharing, options)];
}

/**
 * Returns an unobserved directory that the command starts in, or can enter unnoticed. For any other,
 * the file server sees the lookup of its mount point (native/fs/server/tree/mount-points.c).
 */
export function findUnobservedDirectory(
  sharing: FilesystemSharing,
  options: MountOptions,
): string | undefined {
  return listUnobservedDirectories(sharing, options).find(
    (path) =>
      isWithin(options.directory, path) ||
      (options.usesNodeSystem && systemPathPattern.test(`${path}/`)),
  );
}

/** Returns whether an absolute path names the same file for the command as for its caller. */
export function isCallerPath(
  sharing: FilesystemSharing,
  options: MountOptions,
  path: string,
): boolean {
  if (isNodeLocalPath(path)) return false;
  if (isShared(sharing, path)) return true;
  if (options.usesNodeSystem && systemPathPattern.test(path)) return false;
  return (
    needsForwarding(sharing, options) &&
    getMountSource(planMounts(sharing, options), path) === 'caller'
  );
}

/** Returns the mount through which a command reaches a forwarded path, or undefined for any other path. */
export function findForwardedMount(
  plan: MountPlan,
  options: MountOptions,
  path: string,
): 'caller' | 'system' | undefined {
  if (isNodeLocalPath(path) || getMountSource(plan, path) !== 'caller') return undefined;
  const isWritable = [options.directory, options.home].some(
    (each) => each !== '/' && isWithin(path, each),
  );
  if (isWritable || !systemPathPattern.test(path)) return 'caller';
  if (options.usesNodeSystem) return undefined;
  return programPathPattern.test(path) ? 'system' : 'caller';
}

/** Returns whether the file server provides the parent of `path`, and so can add a mount point there. */
export function hasForwardedParent(
  sharing: FilesystemSharing,
  options: MountOptions,
  path: string,
): boolean {
  if (options.usesNodeSystem && systemPathPattern.test(path)) return false;
  return (
    needsForwarding(sharing, options) &&
    findForwardedMount(planMounts(sharing, options), options, dirname(path)) !== undefined
  );
}

/**
 * Returns the directories that the node's administrator or the user has declared node-local. Omits
 * `/`, because declaring `/` has the same meaning as --node-system, and /run and /dev/shm, which need
 * no mount.
 */
function listNodeDirectories(sharing: FilesystemSharing, options: MountOptions): readonly string[] {
  return [...sharing.nodeDirectories, ...options.nodeDirectories].filter(
    (path) => path !== '/' && !isInRunOrDevShm(path) && !path.includes('\n'),
  );
}
