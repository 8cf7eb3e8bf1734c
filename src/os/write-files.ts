/** Replaces small text files atomically. */
import { randomUUID } from 'node:crypto';
import { chmodSync, realpathSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { orUndefined } from '../core/result.ts';
import { readText } from './read-files.ts';
import { describeReason, ignoreMissing } from './system-error.ts';

/**
 * Writes a file unless it already contains `text`, and returns whether the contents changed. The
 * file is replaced atomically, so that neither dshd nor a reboot finds a partial file. A symbolic
 * link, as into a repository of dotfiles, is preserved.
 */
export function updateFile(path: string, text: string, mode: number): boolean {
  const isChanged = readText(path)?.trimEnd() !== text.trimEnd();
  if (isChanged) {
    const target = orUndefined(() => realpathSync(path), ignoreMissing) ?? path;
    replaceFile(target, `${text.trimEnd()}\n`, mode);
  }
  chmodSync(path, mode);
  return isChanged;
}

function replaceFile(path: string, text: string, mode: number): void {
  const temporary = `${dirname(path)}/.dsh-${randomUUID()}`;
  try {
    writeFileSync(temporary, text, { mode, flag: 'wx', flush: true });
    chmodSync(temporary, mode);
    renameSync(temporary, path);
  } catch (error) {
    // The file may not exist, and the first error is the one to report.
    orUndefined(() => rmSync(temporary));
    throw new Error(`cannot write ${path}: ${describeReason(error)}`, { cause: error });
  }
}
