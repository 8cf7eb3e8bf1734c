/** The mount table of a machine, which is /proc/self/mountinfo. */

interface Mount {
  /** As st_dev of stat(2) has it. */
  readonly device: bigint;
  /** Such as `server:/export`. */
  readonly source: string;
  /** Other machines may use the same file system. */
  readonly isNetwork: boolean;
}

/** By the path where each can be seen, in order. */
export type Mounts = ReadonlyMap<string, Mount>;

/** @param text lines `ID PARENT MAJOR:MINOR ROOT POINT OPTIONS [FIELD...] - TYPE SOURCE ...`: proc(5). */
export function readMounts(text: string): Mounts {
  const mounts = new Map<string, Mount>();
  for (const line of text.split('\n')) {
    const [, , numbers, , point] = line.split(' ');
    const [type, source] = line.split(' - ')[1]?.split(' ') ?? [];
    if (!numbers || !point || !type) continue;
    const path = point.replace(/\\(\d{3})/g, (_, code) => String.fromCharCode(parseInt(code, 8)));
    // Orders for `dsh-files serve` are lines. That program looks into the mount, too.
    if (path.includes('\n')) continue;
    // It hides what was mounted below before.
    for (const known of mounts.keys()) if (isWithin(known, path)) mounts.delete(known);
    const [major, minor] = numbers.split(':').map(BigInt);
    mounts.set(path, {
      device: makeDevice(major!, minor!),
      source: source ?? '',
      isNetwork: networkType.test(type),
    });
  }
  return mounts;
}

export function isWithin(path: string, directory: string): boolean {
  return path === directory || path.startsWith(directory === '/' ? '/' : `${directory}/`);
}

/** The place among the paths that is the path itself, or the nearest one above. */
export function findPoint(paths: Iterable<string>, path: string): string {
  let nearest = '/';
  for (const each of paths)
    if (each.length > nearest.length && isWithin(path, each)) nearest = each;
  return nearest;
}

/**
 * Names, not the numbers of statfs(2): that call asks an NFS server, and gives all FUSE file
 * systems one number. `fuse.*` counts as a network, since most of them are.
 */
const networkType =
  /^(?:nfs4?|cifs|smb3|smbfs|ceph|lustre|gpfs|afs|coda|9p|beegfs|pvfs2|gfs2|orangefs|ocfs2|glusterfs|panfs|wekafs|virtiofs|fuse(?:\..*)?)$/;

/** The encoding of makedev(3). */
function makeDevice(major: bigint, minor: bigint): bigint {
  return (
    ((major & 0xfffn) << 8n) |
    ((major & ~0xfffn) << 32n) |
    (minor & 0xffn) |
    ((minor & ~0xffn) << 12n)
  );
}
