/** Atomic file operations: a full disk leaves the old file, and no reader sees a partial one. */
import { randomUUID } from 'node:crypto';
import { chmodSync, renameSync, rmdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';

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

export function removeIfEmpty(directory: string): void {
  try {
    rmdirSync(directory);
  } catch {
    // It has other files, or is already gone.
  }
}

function replace(path: string, create: (temporary: string) => void): void {
  const temporary = `${path}.${randomUUID()}`;
  try {
    create(temporary);
    renameSync(temporary, path);
  } catch (error) {
    rmSync(temporary, { force: true });
    throw new Error(`cannot write ${path}: ${(error as Error).message}`, { cause: error });
  }
}
