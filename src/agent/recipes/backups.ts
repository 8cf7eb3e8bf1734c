/** Restores the files that a recipe command has replaced, from the backups in its journal. */
import { constants } from 'node:fs';
import { type FileHandle, lstat, open, rename, unlink } from 'node:fs/promises';
import { dirname } from 'node:path';
import { ignoreMissing } from '../../os/system-error.ts';
import type { Backup } from '../filesystem/session/journal.ts';
import { randomName } from '../../os/random-name.ts';
import { formatPath, withPinnedParent } from './pinned-paths.ts';

const READ_FLAGS = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;

/** A backup that has been written to a temporary file in its original directory. */
export interface StagedBackup extends Backup {
  readonly temporaryName: string;
}

/** Writes all backups to disk. If that fails, as on a full disk, it leaves no file behind and throws. */
export async function stageBackups(backups: readonly Backup[]): Promise<StagedBackup[]> {
  const staged = backups.map((each) => ({
    ...each,
    temporaryName: `.dsh-backup-${randomName(8)}`,
  }));
  try {
    for (const backup of staged) {
      await withTemporaryPath(backup, (path) => writeBackup(backup, path));
    }
    return staged;
  } catch (error) {
    await Promise.allSettled(
      staged.map((backup) => withTemporaryPath(backup, (path) => unlink(path))),
    );
    throw error;
  }
}

/** Gives a staged backup its original name. Throws if that name is taken. */
export async function commitBackup(backup: StagedBackup): Promise<void> {
  await expectVacant(backup);
  await withTemporaryPath(backup, rename);
}

/**
 * Restores a file whose content has not changed, as after `touch`, without removing it: other recipe
 * commands may be reading or locking it. Resolves to false for any other file.
 */
export function restoreInPlace(backup: Backup, inode: bigint): Promise<boolean> {
  return inOriginalDirectory(backup, async (path) => {
    await using file = await open(path, READ_FLAGS).catch(() => undefined);
    if (!file) return false;
    const status = await file.stat({ bigint: true });
    const isIntact =
      status.isFile() &&
      status.ino === inode &&
      status.nlink === 1n &&
      status.size === BigInt(backup.content.length) &&
      backup.content.equals(await file.readFile());
    if (isIntact) await restoreAttributes(file, backup);
    return isIntact;
  });
}

/** Throws if another process has taken the name of a file that the command has removed. */
export function expectVacant(backup: Backup): Promise<void> {
  return inOriginalDirectory(backup, async (path) => {
    if (await lstat(path).catch(ignoreMissing)) {
      throw new Error(`another process has changed ${formatPath(backup)}`);
    }
  });
}

function withTemporaryPath(
  backup: StagedBackup,
  use: (temporaryPath: string, originalPath: Buffer) => Promise<void>,
): Promise<void> {
  return inOriginalDirectory(backup, (path) =>
    use(`${dirname(path.toString())}/${backup.temporaryName}`, path),
  );
}

/**
 * Calls `use` with a backup's path, or throws if that no longer leads to the original directory.
 * The export policy has permitted a change in that directory, but not wherever its path leads now.
 */
function inOriginalDirectory<T>(backup: Backup, use: (path: Buffer) => Promise<T>): Promise<T> {
  return withPinnedParent(backup, async (path, parent) => {
    const { dev, ino } = await parent.stat({ bigint: true });
    if (dev !== backup.directoryDevice || ino !== backup.directoryInode) {
      throw new Error(`another process has moved or removed ${formatPath(backup)}`);
    }
    return use(path);
  });
}

async function writeBackup(backup: Backup, path: string): Promise<void> {
  await using file = await open(path, 'wx', 0o600);
  await file.writeFile(backup.content);
  await restoreAttributes(file, backup);
  await file.sync();
}

async function restoreAttributes(file: FileHandle, backup: Backup): Promise<void> {
  await file.chown(-1, backup.group);
  await file.chmod(backup.mode);
  // Node.js replaces a negative number, but not a string, with the current time.
  await file.utimes(new Date(), String(backup.mtimeSeconds));
}
