/**
 * Locks files, sets their times and flushes filesystems. These calls block the whole process, on a
 * dead mount forever, so the agent, the daemon and the job service must not use them.
 */
import { constants } from 'node:os';
import { getSystemErrorMap } from 'node:util';
import { openFile } from './open-file.ts';
import { loadAddon } from './addon.ts';

const LOCK_OPERATIONS = { shared: 1, exclusive: 2 };
const LOCK_NB = 4;
const SECOND_NS = 1_000_000_000n;

/**
 * Waits for a flock(2) lock, which lasts until the descriptor is closed.
 *
 * @param path Names the file in the error that is thrown on failure.
 */
export function lockFile(descriptor: number, mode: 'shared' | 'exclusive', path: string): void {
  const errno = loadAddon().flock(descriptor, LOCK_OPERATIONS[mode]);
  if (errno !== 0) throw new Error(`cannot lock ${path}: ${describeErrno(errno)}`);
}

/** Locks an existing file or directory until the result is disposed of. */
export function acquireLock(path: string, mode: 'shared' | 'exclusive' = 'exclusive'): Disposable {
  using stack = new DisposableStack();
  lockFile(stack.use(openFile(path)).fd, mode, path);
  return stack.move();
}

/** Takes an exclusive lock without waiting for other holders, and returns whether that succeeded. */
export function tryLockFile(descriptor: number): boolean {
  return loadAddon().flock(descriptor, LOCK_OPERATIONS.exclusive | LOCK_NB) === 0;
}

/**
 * Sets a modification time exactly, without following a link. Node.js takes times as floating-point
 * numbers, which lose nanoseconds, and rounds them differently from version to version.
 *
 * @param timeNs The time since the epoch, which may be negative.
 * @throws If the time cannot be set.
 */
export function setModificationTime(path: string, timeNs: bigint): void {
  const fractionNs = ((timeNs % SECOND_NS) + SECOND_NS) % SECOND_NS;
  const seconds = Number((timeNs - fractionNs) / SECOND_NS);
  const terminatedPath = Buffer.from(`${path}\0`);
  const errno = loadAddon().setModificationTime(terminatedPath, seconds, Number(fractionNs));
  if (errno !== 0) throw new Error(`cannot set the time of ${path}: ${describeErrno(errno)}`);
}

/** Writes the pending changes of the filesystem that contains `path` to disk. Throws on failure. */
export function syncFilesystem(path: string): void {
  using file = openFile(path);
  const errno = loadAddon().syncfs(file.fd);
  if (errno !== 0) throw new Error(`cannot sync ${path}: ${describeErrno(errno)}`);
}

/**
 * Returns the text or else the name of an errno value. libuv has no text for some errors of network
 * filesystems, such as ENOLCK and EDQUOT.
 */
function describeErrno(errno: number): string {
  const name = Object.entries(constants.errno).find(([, value]) => value === errno)?.[0];
  return getSystemErrorMap().get(-errno)?.[1] ?? name ?? `error ${errno}`;
}
