/** The file operations of the export policy. A dead mount can block any of them for good. */
import { lstat, readlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { getLocalMounts, withMountLock } from '../os/mounts/local-mounts.ts';
import { findMount } from '../os/mounts/mount-table.ts';
import { hasCode } from '../os/system-error.ts';

/** A function that runs `probeFile` with a timeout, and handles its errors. */
export type Probe = <T>(
  path: string,
  operation: (path: string) => Promise<T>,
) => Promise<T | undefined>;

/** The timeout for an operation whose failure leaves the policy at least as strict. */
export const SHORT_TIMEOUT_MS = 2000;
const LINKS_MAX = 40;

/** When the operation began that has timed out and is still blocked, by device. */
const blockedSinceMs = new Map<bigint | undefined, number>();

/**
 * Runs an operation on `path`. Resolves to undefined if there is no such file, or it is of the wrong
 * type for the operation.
 *
 * @throws On any other error, or once the filesystem has not responded for `timeoutMs`. That time
 *   includes an earlier operation that is still blocked, so a dead mount delays only one.
 */
export async function probeFile<T>(
  path: string,
  operation: (path: string) => Promise<T>,
  timeoutMs: number,
): Promise<T | undefined> {
  const device = findDevice(path);
  const startMs = blockedSinceMs.get(device) ?? performance.now();
  const remainingMs = startMs + timeoutMs - performance.now();
  const createTimeoutError = () => new Error(`the filesystem of ${path} does not respond`);
  if (remainingMs <= 0) throw createTimeoutError();

  const result = withMountLock(path, () => operation(path)).catch((error: unknown) => {
    if (hasCode(error, 'ENOENT', 'ENOTDIR', 'EINVAL', 'ELOOP', 'ENAMETOOLONG')) return undefined;
    throw error;
  });

  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => {
      blockedSinceMs.set(device, startMs);
      void Promise.allSettled([result]).then(() => blockedSinceMs.delete(device));
      reject(createTimeoutError());
    }, remainingMs);
    result.finally(() => clearTimeout(timer)).then(resolve, reject);
  });
}

/** Returns the device of the filesystem that holds a path, without accessing it. */
export function findDevice(path: string): bigint | undefined {
  return findMount(getLocalMounts().mounts, path)?.device;
}

/**
 * Returns whether an error says that another user's directory denies access, as ~/.docker does after
 * `sudo docker login`. No check will ever succeed there, and no node can have caused that.
 */
export async function isDeniedByOtherUser(error: unknown): Promise<boolean> {
  if (!hasCode(error, 'EACCES')) return false;
  const { syscall, path = '' } = error as NodeJS.ErrnoException;
  const directory = syscall === 'scandir' ? path : dirname(path);
  return lstat(directory).then(({ uid }) => uid !== process.getuid!(), isDeniedByOtherUser);
}

/**
 * Resolves symbolic links as realpath(3) does, but the target need not exist. Also returns the
 * links on the way.
 */
export async function resolveLinks(
  path: string,
  probe: Probe,
): Promise<{ target: string; links: string[] }> {
  const links: string[] = [];
  const names = path.split('/');
  let target = '/';
  while (names.length > 0) {
    const next = join(target, names.shift()!);
    const text = links.length < LINKS_MAX ? await probe(next, (link) => readlink(link)) : undefined;
    if (text === undefined) {
      target = next;
      continue;
    }
    links.push(next);
    names.unshift(...text.split('/'));
    target = text.startsWith('/') ? '/' : dirname(next);
  }
  return { target, links };
}
