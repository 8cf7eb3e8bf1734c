/**
 * File operations that throw Errors of one line. Replacement is atomic: a full disk leaves the old
 * file, and no reader sees a partial one.
 */
import { randomUUID } from 'node:crypto';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  realpathSync,
  renameSync,
  rmdirSync,
  statSync,
  symlinkSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { getSystemErrorMap } from 'node:util';

/** Creates or replaces a file, with exactly this mode whatever the umask. */
export function replaceFile(path: string, text: string, mode: number): void {
  replace(path, (temporary) => {
    writeFileSync(temporary, text, { mode, flag: 'wx' });
    chmodSync(temporary, mode);
  });
}

/** Creates or replaces a symbolic link. A running build never finds the link missing. */
export function replaceLink(path: string, target: string): void {
  replace(path, (temporary) => symlinkSync(target, temporary));
}

/** Removes a file or a link, if it exists. */
export function removeFile(path: string): void {
  try {
    unlinkSync(path);
  } catch (error) {
    if (!isAbsent(error)) throw fileError('remove', path, error);
  }
}

/** Returns the directories that `mkdir -p` would create for an absolute path, deepest first. */
export function listMissingDirectories(directory: string): readonly string[] {
  return existsSync(directory) ? [] : [directory, ...listMissingDirectories(dirname(directory))];
}

/** Like `mkdir -p`. Node's `recursive` option loops forever below /proc. */
export function makeDirectories(directory: string): void {
  for (const path of listMissingDirectories(directory).toReversed()) {
    try {
      mkdirSync(path);
    } catch (error) {
      // A concurrent command may have created it.
      if (!existsSync(path)) throw fileError('create directory', path, error);
    }
  }
  if (!statSync(directory).isDirectory()) throw new Error(`${directory} is not a directory`);
}

export function removeIfEmpty(directory: string): void {
  try {
    rmdirSync(directory);
  } catch {
    // It has other files, or is already gone.
  }
}

/** Returns the absolute path, with symbolic links resolved as far as it exists. */
export function resolveLinks(path: string): string {
  try {
    return realpathSync(path);
  } catch {
    return join(resolveLinks(resolve(path, '..')), basename(resolve(path)));
  }
}

/** Returns whether a system error means that no file has this path. */
export function isAbsent(error: unknown): boolean {
  const { code = '' } = error as NodeJS.ErrnoException;
  return ['ENOENT', 'ENOTDIR', 'ELOOP', 'ENAMETOOLONG'].includes(code);
}

/** Rewords a system error as `cannot ACTION PATH: permission denied`. */
export function fileError(action: string, path: string, cause: unknown): Error {
  const { errno = 0, message } = cause as NodeJS.ErrnoException;
  const reason = getSystemErrorMap().get(errno)?.[1] ?? message;
  return new Error(`cannot ${action} ${path}: ${reason}`, { cause });
}

function replace(path: string, create: (temporary: string) => void): void {
  // A suffix to the file's own name could exceed NAME_MAX.
  const temporary = `${dirname(path)}/.dsh-${randomUUID()}`;
  try {
    create(temporary);
    renameSync(temporary, path);
  } catch (error) {
    try {
      unlinkSync(temporary);
    } catch {
      // It may not exist, and the first error is the one to report.
    }
    throw fileError('write', path, error);
  }
}
