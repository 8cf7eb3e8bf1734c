/**
 * Rolls a recipe command back, by removing the files that it has created and restoring those that it
 * has replaced. All paths in this file have one character for each byte (`CreatedFile.path`).
 */
import { type BigIntStats, constants } from 'node:fs';
import { access, lstat, readdir, rmdir, unlink } from 'node:fs/promises';
import type { Backup, Changes, CreatedFile } from '../filesystem/session/journal.ts';
import { withMountLock } from '../../os/mounts/local-mounts.ts';
import { logIfBug } from '../log.ts';
import {
  commitBackup,
  expectVacant,
  restoreInPlace,
  stageBackups,
  type StagedBackup,
} from './backups.ts';
import type { FileUsers } from './local-processes.ts';
import { formatPath, toPathBuffer, withPinnedParent } from './pinned-paths.ts';
import { isWithin } from '../../core/text/path.ts';

/**
 * Undoes the changes, unless that would destroy the work of another process.
 *
 * A directory stays if another recipe command has put a file in it or is going to. Both commands
 * then create that directory on demand, so the rerun must tolerate it: the other might have come first.
 *
 * @throws An error whose message says why the command cannot be rolled back. Nothing has then been
 *   removed, unless the obstacle appeared during the removal. Even then, every replaced file is
 *   either restored, or kept under a temporary name that the message gives.
 */
export async function rollBack(
  { created, backups }: Changes,
  findUsers: () => Promise<FileUsers>,
): Promise<void> {
  const users = await findUsers();
  const removable = await findRemovableFiles(created, users);
  const missing = await checkBackups(backups, removable);

  for (const backup of backups) {
    const file = removable.get(backup.path);
    if (!file) continue;
    const isRestored = await restoreInPlace(backup, file.inode);
    if (!isRestored) continue;
    removable.delete(file.path);
    missing.delete(file.path);
  }

  for (const file of removable.values()) await expectRemovable(file, users);
  const staged = await stageBackups([...missing.values()]);
  await replaceFiles(removable, staged);

  // A process may have opened a lock file between the first scan and the removal.
  const lateUsers = await findUsers();
  const file = created.find((each) => holdsRemoved(lateUsers, each) && !holdsRemoved(users, each));
  if (file) throw new Error(`another process opened ${formatPath(file)} while dsh removed it`);
}

function holdsRemoved({ readPaths, writtenPaths }: FileUsers, { path }: CreatedFile): boolean {
  return readPaths.has(`${path} (deleted)`) || writtenPaths.has(`${path} (deleted)`);
}

async function findRemovableFiles(
  files: readonly CreatedFile[],
  users: FileUsers,
): Promise<Map<string, CreatedFile>> {
  const childrenFirst = files.toSorted((one, other) => other.path.length - one.path.length);
  const removable = new Map<string, CreatedFile>();
  for (const file of childrenFirst) {
    await withPinnedParent(file, (path) => expectUnchanged(file, path, true));
    if (!(await isNeededByOthers(file, removable, users))) {
      removable.set(file.path, file);
    } else if (!file.isDirectory || file.isRenamedDirectory) {
      throw new Error(`another process is using ${formatPath(file)}`);
    }
  }
  return removable;
}

/** Returns the backups by path. Throws if another process has taken one of those paths. */
async function checkBackups(
  backups: readonly Backup[],
  removable: ReadonlyMap<string, CreatedFile>,
): Promise<Map<string, Backup>> {
  const byPath = new Map<string, Backup>();
  for (const backup of backups) {
    // A second backup of a path is of a file that another process has put there meanwhile.
    if (byPath.has(backup.path)) {
      throw new Error(`another process has changed ${formatPath(backup)}`);
    }
    if (!removable.has(backup.path)) await expectVacant(backup);
    byPath.set(backup.path, backup);
  }
  return byPath;
}

async function expectRemovable(file: CreatedFile, { readPaths }: FileUsers): Promise<void> {
  // If this is a lock file, the rerun would lock a new one, and exclude nobody.
  if (!file.isDirectory && readPaths.has(file.path)) {
    throw new Error(`another process is using ${formatPath(file)}`);
  }
  await withPinnedParent(file, (_path, parent) =>
    access(`/proc/self/fd/${parent.fd}`, constants.W_OK),
  );
}

/** Restores the backups first, so that a failure to remove some other file cannot affect them. */
async function replaceFiles(
  removable: Map<string, CreatedFile>,
  backups: readonly StagedBackup[],
): Promise<void> {
  const unlinkedInodes = new Set<bigint>();
  const failures: string[] = [];
  for (const backup of backups) {
    try {
      for (const file of removable.values()) {
        if (!isWithin(file.path, backup.path)) continue;
        await removeFile(file, unlinkedInodes);
        removable.delete(file.path);
      }
      await commitBackup(backup);
    } catch (error) {
      logIfBug(error);
      failures.push(
        `${(error as Error).message} (the original ${formatPath(backup)} is now ${backup.temporaryName})`,
      );
    }
  }

  if (failures.length > 0) throw new Error(failures.join(', and '));
  for (const file of removable.values()) await removeFile(file, unlinkedInodes);
}

async function removeFile(file: CreatedFile, unlinkedInodes: Set<bigint>): Promise<void> {
  await withPinnedParent(file, async (path) => {
    // Removing one hard link changes the ctime of the others.
    await expectUnchanged(file, path, !unlinkedInodes.has(file.inode));
    if (file.isDirectory) await removeIfEmpty(file, path);
    else await unlink(path);
  });
  unlinkedInodes.add(file.inode);
}

async function expectUnchanged(
  file: CreatedFile,
  path: Buffer,
  comparesCtime: boolean,
): Promise<void> {
  const status = await lstat(path, { bigint: true });
  if (!isSameFile(file, status) || (!file.isDirectory && isModified(file, status, comparesCtime))) {
    throw new Error(`another process has changed ${formatPath(file)}`);
  }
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
  if (recipePaths.some((each) => isWithin(each, file.path))) return true;
  const path = toPathBuffer(file.path);
  const names = await withMountLock(path.toString(), () => readdir(path, 'latin1'));
  return names.some((name) => !removable.has(`${file.path}/${name}`));
}

async function removeIfEmpty(directory: CreatedFile, path: Buffer): Promise<void> {
  await rmdir(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOTEMPTY' || directory.isRenamedDirectory) throw error;
  });
}
