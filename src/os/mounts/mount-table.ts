/** Parses a node's mount table, /proc/self/mountinfo, and finds the mount that contains a path. */
import { join, relative, resolve } from 'node:path';
import { unescapePath } from '../../core/proc/cgroups.ts';
import { isWithin } from '../../core/text/path.ts';

interface Mount {
  /** The device number, as in `st_dev` of stat(2). */
  readonly device: bigint;
  /** The directory of the filesystem that is mounted, which is `/` unless this is a bind mount. */
  readonly root: string;
  /** The mount source, such as `server:/export`. */
  readonly source: string;
  /** Whether this is a network filesystem, which other nodes may also mount. */
  readonly isNetwork: boolean;
  readonly isReadOnly: boolean;
}

/** The visible mounts by mount point, in mount order. */
export type MountTable = ReadonlyMap<string, Mount>;

/**
 * Parses mountinfo, omitting mounts that a later one hides. Each line has the form
 *
 *   ID PARENT MAJOR:MINOR ROOT POINT OPTIONS [FIELD...] - TYPE SOURCE ...
 *
 * @see proc(5)
 */
export function parseMountTable(text: string): MountTable {
  const mounts = new Map<string, Mount>();
  for (const line of text.split('\n')) {
    const [, , majorAndMinor, escapedRoot, escapedPath, options] = line.split(' ');
    const [type, source] = line.split(' - ')[1]?.split(' ') ?? [];
    if (!majorAndMinor || !escapedPath || !type) continue;
    const path = unescapePath(escapedPath);
    // Skip this mount, because control commands for `dsh-files serve` cannot contain a newline. Its
    // files are still forwarded, like those of any other directory.
    if (path.includes('\n')) continue;

    // A mount hides all earlier mounts at or below its mount point.
    for (const earlierPath of mounts.keys()) {
      if (isWithin(earlierPath, path)) mounts.delete(earlierPath);
    }

    const [major, minor] = majorAndMinor.split(':').map(BigInt);
    mounts.set(path, {
      device: makeDevice(major!, minor!),
      root: unescapePath(escapedRoot!),
      source: source ?? '',
      isNetwork: networkFilesystemTypes.includes(type) || type.startsWith('fuse.'),
      isReadOnly: options?.split(',')[0] === 'ro',
    });
  }
  return mounts;
}

/** Returns the mount that contains `path`. */
export function findMount(mounts: MountTable, path: string): Mount | undefined {
  return mounts.get(findMountPoint(mounts.keys(), path));
}

/** Returns the longest of `paths` that contains `path`, or `/` if none does. */
export function findMountPoint(paths: Iterable<string>, path: string): string {
  let nearest = '/';
  for (const each of paths) {
    if (each.length > nearest.length && isWithin(path, each)) nearest = each;
  }
  return nearest;
}

/**
 * Returns where the server of a network filesystem keeps a file, such as `server:/export/file`, or
 * undefined if the mount names no server. `path` must be free of symbolic links.
 */
export function findServerPath(mounts: MountTable, path: string): string | undefined {
  const source = getNetworkSource(mounts, path);
  if (source === '') return undefined;
  const mountPoint = findMountPoint(mounts.keys(), path);
  // For sshfs, `server:` is the home directory, and not the root.
  const exported = source.endsWith(':') ? `${source}.` : source;
  return join(exported, mounts.get(mountPoint)!.root, relative(mountPoint, path), '.');
}

/**
 * Returns the mount's network source, `server:/path` or `//server/share`, or an empty string.
 * Loopback addresses do not count, because they mean a different host on each node.
 */
export function getNetworkSource(mounts: MountTable, path: string): string {
  const source = findMount(mounts, path)?.source ?? '';
  const namesServer = /^[^/]+:|^\/\//.test(source);
  const isLoopback = /^(?:\/\/)?(?:127\.|localhost|\[::1\])/.test(source);
  return namesServer && !isLoopback ? source : '';
}

/**
 * The type names of network filesystems. `fuse.*` counts too, because most FUSE filesystems
 * are network filesystems. Names are used instead of the magic numbers from statfs(2), because
 * statfs contacts the NFS server, and reports the same number for all FUSE filesystems.
 */
export const networkFilesystemTypes = [
  'nfs',
  'nfs4',
  'cifs',
  'smb3',
  'smbfs',
  'ceph',
  'lustre',
  'gpfs',
  'afs',
  'coda',
  '9p',
  'beegfs',
  'pvfs2',
  'gfs2',
  'orangefs',
  'ocfs2',
  'glusterfs',
  'panfs',
  'wekafs',
  'virtiofs',
  'fuse',
];

/** Combines major and minor numbers as makedev(3) does. */
function makeDevice(major: bigint, minor: bigint): bigint {
  return (
    ((major & 0xfffn) << 8n) |
    ((major & ~0xfffn) << 32n) |
    (minor & 0xffn) |
    ((minor & ~0xffn) << 12n)
  );
}

/** Normalizes an absolute path without following links, except for the universal `/var/run`. */
export function normalizePath(path: string): string {
  return resolve(path).replace(/^\/var(?=\/run(?:\/|$))/, '');
}
