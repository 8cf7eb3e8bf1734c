/** Finds programs, and tells which paths a job can use without a copy. */
import { closeSync, constants, existsSync, openSync, readSync, statSync } from 'node:fs';
import { hostname } from 'node:os';
import { resolve } from 'node:path';
import { systemDirectories } from '../core/system-directories.ts';
import { getLocalMounts } from '../os/mounts/local-mounts.ts';
import { findMount } from '../os/mounts/mount-table.ts';
import { hasAccess, isWritable } from '../os/read-files.ts';
import { findRealPath } from '../project/listing.ts';

/** The directories in PATH. */
export const searchPath = (process.env['PATH'] ?? '/usr/bin:/bin').split(':');

/** Returns the absolute path of the program that execvp(3) would run. */
export function findProgram(name: string): string | undefined {
  return (name.includes('/') ? ['.'] : searchPath)
    .map((directory) => resolve(directory, name))
    .find((path) => hasAccess(path, constants.X_OK) && !existsSync(`${path}/`));
}

/** Returns the path of a program, and for a script also that of its interpreter. */
export function listExecutables(name: string): string[] {
  const [path, head] = [findProgram(name), Buffer.alloc(256)];
  if (!path) return [];
  const file = openSync(path, 'r');
  readSync(file, head);
  closeSync(file);
  return [path, ...(/(?<=^#!\s*)\S+/.exec(String(head)) ?? [])];
}

/** Returns `name`, or throws an error that says what to install where. */
export function requireProgram(name: string): string {
  if (findProgram(name)) return name;
  throw new Error(`${name} is missing; install it on ${hostname()}, as with apt install ${name}`);
}

/** Returns whether a path belongs to the operating system, of which a job gets its node's. */
export function isSystemPath(path: string): boolean {
  if (/^\/(?:tmp|(?:dev|proc|sys)(?:\/.*)?)?$/.test(path)) return true;
  const top = path.split('/')[1]!;
  const isUsersOwn = process.getuid!() !== 0 && isWritable(path);
  return path[0] === '/' && top !== 'var' && systemDirectories.includes(top) && !isUsersOwn;
}

/** Returns what `isShared` compares, or null if the path does not exist. */
export function identify(path: string) {
  const real = findRealPath(path);
  if (!real) return null;
  const { ino, ctimeMs, mtimeMs } = statSync(real);
  return { ino, ctimeMs, mtimeMs, isNetwork: findMount(getLocalMounts().mounts, real)?.isNetwork };
}

/** Returns whether another node has the same file at `path`, and does not get it from this one. */
export function isShared(path: string, remote: ReturnType<typeof identify> | undefined): boolean {
  const local = identify(path);
  if (!local || !remote) return false;
  if (!local.isNetwork)
    return !remote.isNetwork && local.ino === remote.ino && local.ctimeMs === remote.ctimeMs;
  // NFS caches times, whereas sshfs rounds them and invents inode numbers.
  return local.ino === remote.ino || Math.abs(local.mtimeMs - remote.mtimeMs) < 1000;
}
