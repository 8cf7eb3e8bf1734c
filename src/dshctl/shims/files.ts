/**
 * File operations with one-line error messages. Replacement is atomic: if the disk is full, the old
 * file remains, and no reader ever sees a partial file.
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
import { orUndefined } from '../../core/result.ts';

/** Creates or replaces a file, and gives it exactly `mode`, regardless of the umask. */
export function replaceFile(path: string, text: string, mode: number): void {
  replace(path, (temporary) => {
    writeFileSync(temporary, text, { mode, flag: 'wx', flush: true });
    chmodSync(temporary, mode);
  });
}

/**
 * Creates or replaces a symbolic link atomically, so that a running build never finds the link
 * missing.
 */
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

/**
 * Creates a directory like `mkdir -p`. This avoids the `recursive` option of mkdirSync, which loops
 * forever on a path below /proc.
 */
export function createDirectories(directory: string): void {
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

/** Removes a directory if it is empty, and ignores all errors. */
export function removeIfEmpty(directory: string): void {
  orUndefined(() => rmdirSync(directory));
}

/**
 * Returns the absolute path with its symbolic links resolved. Trailing components that do not exist
 * are kept as they are.
 */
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
  // The temporary name is not derived from the file's name, because adding a suffix could exceed
  // NAME_MAX.
  const temporary = `${dirname(path)}/.dsh-${randomUUID()}`;
  try {
    create(temporary);
    renameSync(temporary, path);
  } catch (error) {
    // It may not exist, and the first error is the one to report.
    orUndefined(() => unlinkSync(temporary));
    throw fileError('write', path, error);
  }
}
