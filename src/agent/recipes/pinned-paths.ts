/**
 * Accesses the paths of a journal, which an untrusted node has chosen. They have one character for
 * each byte (`CreatedFile.path`).
 */
import { constants } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { withMountLock } from '../../os/mounts/local-mounts.ts';
import { O_PATH } from '../../os/streams/descriptor.ts';

interface NamedFile {
  readonly path: string;
}

/**
 * Calls `use` with a path to the file that resolves its directory only once. Otherwise a hostile
 * node could redirect a removal, by replacing the directory with a symbolic link after the check.
 * `use` runs with the mount's lock held, so calls must not nest.
 */
export async function withPinnedParent<T>(
  file: NamedFile,
  use: (path: Buffer, parent: FileHandle) => Promise<T>,
): Promise<T> {
  try {
    return await withMountLock(toPathBuffer(file.path).toString(), async () => {
      const parent = await open(toPathBuffer(dirname(file.path)), O_PATH | constants.O_DIRECTORY);
      const path = toPathBuffer(`/proc/self/fd/${parent.fd}/${basename(file.path)}`);
      return use(path, parent).finally(() => parent.close());
    });
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === undefined) throw error;
    const reason =
      code === 'ENOENT' || code === 'ENOTDIR'
        ? `another process has moved or removed ${formatPath(file)}`
        : `${formatPath(file)} cannot be rolled back (${code})`;
    throw new Error(reason, { cause: error });
  }
}

/** Returns the path for a system call. */
export function toPathBuffer(path: string): Buffer {
  return Buffer.from(path, 'latin1');
}

/** Returns the path for a message. The node chose it, so it must not control the user's terminal. */
export function formatPath({ path }: NamedFile): string {
  return toPathBuffer(path)
    .toString()
    .replace(/\p{Cc}/gu, '?');
}
