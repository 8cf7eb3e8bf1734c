/** Tells which paths a job can use without a copy. */
import { closeSync, openSync, readSync, statSync } from 'node:fs';
import { basename } from 'node:path';
import { systemDirectories } from '../core/system-directories.ts';
import { getLocalMounts } from '../os/mounts/local-mounts.ts';
import { findMount } from '../os/mounts/mount-table.ts';
import { isWritable } from '../os/read-files.ts';
import { findRealPath } from '../project/listing.ts';
import { findProgram } from '../os/processes/program-search.ts';

/** The attributes by which two nodes can tell that they have the same file. */
export interface PathIdentity {
  readonly ino: number;
  readonly ctimeMs: number;
  readonly mtimeMs: number;
  /** Whether the file is on a network filesystem, if that is known. */
  readonly isNetwork: boolean | undefined;
}

/** The kernel's BINPRM_BUF_SIZE. */
const SHEBANG_BYTES_MAX = 256;
const KERNEL_PATH = /^\/(?:dev|proc|sys)(?:\/|$)/;

/** Returns the path of a program, and for a script also that of its interpreter, even behind `env`. */
export function listExecutables(name: string): string[] {
  const path = findProgram(name);
  if (!path) return [];

  const head = Buffer.alloc(SHEBANG_BYTES_MAX);
  const file = openSync(path, 'r');
  const length = readSync(file, head);
  closeSync(file);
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

/** Returns what `isSharedWithNode` compares, or null if the path does not exist. */
export function identify(path: string): PathIdentity | null {
  const real = findRealPath(path);
  if (!real) return null;
  const { ino, ctimeMs, mtimeMs } = statSync(real);
  return { ino, ctimeMs, mtimeMs, isNetwork: findMount(getLocalMounts().mounts, real)?.isNetwork };
}

/** Returns whether another node has the same file at `path`, and does not get it from this one. */
export function isSharedWithNode(path: string, remote: PathIdentity | null | undefined): boolean {
  const local = identify(path);
  if (!local || !remote) return false;
  if (!local.isNetwork) {
    return !remote.isNetwork && local.ino === remote.ino && local.ctimeMs === remote.ctimeMs;
  }
  // NFS caches times, whereas sshfs rounds them and invents inode numbers.
  return local.ino === remote.ino || Math.abs(local.mtimeMs - remote.mtimeMs) < 1000;
}
