/** Tells which paths a job can use without a copy. */
import { constants, readSync, statfsSync, statSync } from 'node:fs';
import { basename } from 'node:path';
import { openFile } from '../os/open-file.ts';
import { systemDirectories } from '../core/system-directories.ts';
import { readBootId } from '../os/boot-id.ts';
import { isOnContainerDisk } from '../os/mounts/container-disk.ts';
import { getLocalMounts } from '../os/mounts/local-mounts.ts';
import { findMount, findServerPath } from '../os/mounts/mount-table.ts';
import { hasAccess, isWritable } from '../os/read-files.ts';
import { findRealPath } from '../project/files/listing.ts';
import { findProgram } from '../os/processes/program-search.ts';

/** The attributes by which two nodes can tell that they have the same file. */
export interface PathIdentity {
  readonly realPath: string;
  /**
   * An ID of the filesystem that is unique among all machines. Undefined if the boot ID is unknown.
   */
  readonly filesystemId: string | undefined;
  /**
   * The inode number. It is in decimal, like the next field, because JSON has no 64-bit integers.
   */
  readonly inode: string;
  readonly ctimeNs: string;
  /** The file's path on its file server, from `findServerPath`. */
  readonly serverPath: string | undefined;
  /** Whether the file is on a network filesystem, if that is known. */
  readonly isNetwork: boolean | undefined;
  /** Whether the file is erased with the container that the node runs in. */
  readonly isOnContainerDisk: boolean;
  /** Whether the file is on a tmpfs, which a reboot erases. */
  readonly isInMemory: boolean;
}

/** The maximum length of a `#!` line, which is the kernel's BINPRM_BUF_SIZE. */
const SHEBANG_BYTES_MAX = 256;
const TMPFS_MAGIC = 0x01_02_19_94;
const KERNEL_PATH = /^\/(?:dev|proc|sys)(?:\/|$)/;

/** Returns the path of a program, and for a script also that of its interpreter, even behind `env`. */
export function listExecutables(name: string): string[] {
  const path = findProgram(name);
  if (!path) return [];
  // A script must be readable, so this is a binary.
  if (!hasAccess(path, constants.R_OK)) return [path];

  const head = Buffer.alloc(SHEBANG_BYTES_MAX);
  using file = openFile(path);
  const length = readSync(file.fd, head);
  const [, interpreter, argument = ''] =
    /^#!\s*(\S+)(?:[ \t]+(?:-S *)?(\S+))?/.exec(head.toString('utf8', 0, length)) ?? [];
  if (!interpreter) return [path];
  const found = basename(interpreter) === 'env' ? findProgram(argument) : undefined;
  return [path, found ?? interpreter];
}

/** Returns whether a path belongs to the operating system, of which a job gets its node's. */
export function isSystemPath(path: string): boolean {
  if (path === '/' || path === '/tmp' || KERNEL_PATH.test(path)) return true;
  const top = path.split('/')[1]!;
  const isUsersOwn = process.getuid!() !== 0 && isWritable(path);
  return path[0] === '/' && top !== 'var' && systemDirectories.includes(top) && !isUsersOwn;
}

/** Returns the identity of the file that a path leads to, or null if there is none. */
export function identify(path: string): PathIdentity | null {
  const realPath = findRealPath(path);
  if (!realPath) return null;
  const { dev, ino, ctimeNs } = statSync(realPath, { bigint: true });
  const bootId = readBootId();
  const { mounts } = getLocalMounts();
  return {
    realPath,
    filesystemId: bootId && `${bootId} ${dev}`,
    inode: String(ino),
    ctimeNs: String(ctimeNs),
    serverPath: findServerPath(mounts, realPath),
    isNetwork: findMount(mounts, realPath)?.isNetwork,
    isOnContainerDisk: isOnContainerDisk(realPath, mounts),
    isInMemory: statfsSync(realPath).type === TMPFS_MAGIC,
  };
}
