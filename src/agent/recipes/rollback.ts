/**
 * Rolls a lost recipe command back, by removing the files that it has created. All paths in this
 * file have one character for each byte (`CreatedFile.path`).
 */
import { type BigIntStats, constants } from 'node:fs';
import { lstat, open, readdir, rmdir, unlink } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import type { CreatedFile } from '../filesystem/journal.ts';
import { isWithin } from '../filesystem/mount-table.ts';
import type { FileUsers } from './local-processes.ts';

/** Opens a directory even if it may not be read. Node.js does not define this flag. */
const O_PATH = 0o10000000;

/**
 * Removes the files, unless that would destroy the work of another process.
 *
 * A directory stays if another recipe command has put a file in it or is going to. Both commands
 * then create that directory on demand, so the rerun must tolerate it: the other might have come first.
 *
 * @throws An error whose message says why the command cannot be rolled back. Nothing has then been
 *   removed, unless the obstacle appeared during the removal.
 */
export async function rollBack(files: readonly CreatedFile[], users: FileUsers): Promise<void> {
  const childrenFirst = files.toSorted((one, other) => other.path.length - one.path.length);
  const removable = new Map<string, CreatedFile>();
  for (const file of childrenFirst) {
    await withPinnedParent(file, (path) => expectUnchanged(file, path, true));
    if (!(await isNeededByOthers(file, removable, users))) removable.set(file.path, file);
    else if (!file.isDirectory || file.isRenamedDirectory)
      throw new Error(`another process is using ${formatPath(file)}`);
  }
  const unlinkedInodes = new Set<bigint>();
  for (const file of removable.values()) {
    await withPinnedParent(file, async (path) => {
      // Removing one hard link changes the ctime of the others.
      await expectUnchanged(file, path, !unlinkedInodes.has(file.inode));
      await (file.isDirectory ? removeIfEmpty(file, path) : unlink(path));
    });
    unlinkedInodes.add(file.inode);
  }
}

/**
 * Calls `use` with a path to the file that resolves its directory only once. Otherwise a hostile
 * node could redirect a removal, by replacing the directory with a symbolic link after the check.
 */
async function withPinnedParent(
  file: CreatedFile,
  use: (path: Buffer) => Promise<void>,
): Promise<void> {
  try {
    const parent = await open(toBytes(dirname(file.path)), O_PATH | constants.O_DIRECTORY);
    const path = toBytes(`/proc/self/fd/${parent.fd}/${basename(file.path)}`);
    await use(path).finally(() => parent.close());
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === undefined) throw error;
    const reason =
      code === 'ENOENT' || code === 'ENOTDIR'
        ? `another process has moved or removed ${formatPath(file)}`
        : `${formatPath(file)} cannot be removed (${code})`;
    throw new Error(reason, { cause: error });
  }
}

async function expectUnchanged(
  file: CreatedFile,
  path: Buffer,
  comparesCtime: boolean,
): Promise<void> {
  const status = await lstat(path, { bigint: true });
  if (!isSameFile(file, status) || (!file.isDirectory && isModified(file, status, comparesCtime)))
    throw new Error(`another process has changed ${formatPath(file)}`);
}

function isSameFile(file: CreatedFile, status: BigIntStats): boolean {
  return (
    status.dev === file.device &&
    status.ino === file.inode &&
    status.isDirectory() === file.isDirectory
  );
}

function isModified(file: CreatedFile, status: BigIntStats, comparesCtime: boolean): boolean {
  return status.size !== file.sizeBytes || (comparesCtime && status.ctimeNs !== file.ctimeNs);
}

async function isNeededByOthers(
  file: CreatedFile,
  removable: ReadonlyMap<string, CreatedFile>,
  { writtenPaths, recipePaths }: FileUsers,
): Promise<boolean> {
  if (!file.isDirectory) return writtenPaths.has(file.path);
  if (recipePaths.some((path) => isWithin(path, file.path))) return true;
  const names = await readdir(toBytes(file.path), 'latin1');
  return names.some((name) => !removable.has(`${file.path}/${name}`));
}

async function removeIfEmpty(directory: CreatedFile, path: Buffer): Promise<void> {
  await rmdir(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOTEMPTY' || directory.isRenamedDirectory) throw error;
  });
}

function toBytes(path: string): Buffer {
  return Buffer.from(path, 'latin1');
}

/** Returns the path for a message. The node chose it, so it must not control the user's terminal. */
function formatPath({ path }: CreatedFile): string {
  return toBytes(path)
    .toString()
    .replace(/\p{Cc}/gu, '?');
}
