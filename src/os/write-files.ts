/** Replaces files atomically, and removes directories. */
import {
  chmodSync,
  lstatSync,
  realpathSync,
  renameSync,
  rmdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { chmod, rename, rm, writeFile } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { orUndefined } from '../core/result.ts';
import { randomName } from './random-name.ts';
import { listIfExists, readText } from './read-files.ts';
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
    try {
      replaceFileSync(target, `${text.trimEnd()}\n`, { mode, flush: true });
    } catch (error) {
      throw new Error(`cannot write ${target}: ${describeReason(error)}`, { cause: error });
    }
  }
  chmodSync(path, mode);
  return isChanged;
}

/** How a file is replaced. */
interface ReplaceOptions {
  /** The exact permissions. By default, the umask determines them. */
  readonly mode?: number;
  /** Whether the contents reach the disk first, so that a crash cannot leave an empty file. */
  readonly flush?: boolean;
}

/** Replaces a file atomically. Rejects with the system's error, and then leaves the old file. */
export async function replaceFile(
  path: string,
  contents: string | Uint8Array,
  options: ReplaceOptions = {},
): Promise<void> {
  const temporary = chooseTemporaryPath(path);
  try {
    await writeFile(temporary, contents, { ...options, flag: 'wx' });
    if (options.mode !== undefined) await chmod(temporary, options.mode);
    await rename(temporary, path);
  } catch (error) {
    await rm(temporary).catch(() => {});
    throw error;
  }
}

/** Replaces a file atomically, and blocks meanwhile. The agent must use `replaceFile` instead. */
export function replaceFileSync(path: string, text: string, options: ReplaceOptions = {}): void {
  const temporary = chooseTemporaryPath(path);
  try {
    writeFileSync(temporary, text, { ...options, flag: 'wx' });
    if (options.mode !== undefined) chmodSync(temporary, options.mode);
    renameSync(temporary, path);
  } catch (error) {
    // The file may not exist, and the first error is the one to report.
    orUndefined(() => rmSync(temporary));
    throw error;
  }
}

/** Returns a unique path beside `path`. Its name contains the name of that file. */
function chooseTemporaryPath(path: string): string {
  return `${dirname(path)}/.dsh-${basename(path)}-${randomName(8)}`;
}

/** Captures the file that a name of `chooseTemporaryPath` was to replace. */
const TEMPORARY_NAME = /^\.dsh-(.*)-[0-9a-f]{16}$/;

/**
 * Removes the entries of a directory that match `known`, with what interrupted replacements of them
 * have left, and then the directory if it is empty. Anything else may be the data of another
 * version, or the user's.
 */
export function removeKnownEntries(directory: string, known: RegExp): void {
  for (const name of listIfExists(directory)) {
    const isKnown = known.test(TEMPORARY_NAME.exec(name)?.[1] ?? name);
    // A process that is exiting may still create a file.
    if (isKnown) removeTree(`${directory}/${name}`, { maxRetries: 3 });
  }
  orUndefined(() => rmdirSync(directory));
}

const REMOVAL_ATTEMPTS_MAX = 100;

/**
 * Removes a file or a directory tree, if it exists. Use this instead of a recursive `rmSync`, which
 * gives up without an error if another process removes or renames an entry meanwhile.
 *
 * @param options `maxRetries` is for a tree to which a process may still add files, as in `rmSync`.
 * @throws If something cannot be removed.
 */
export function removeTree(path: string, { maxRetries = 0 } = {}): void {
  for (let attempt = 0; attempt < REMOVAL_ATTEMPTS_MAX; attempt += 1) {
    rmSync(path, { recursive: true, force: true, maxRetries });
    if (!lstatSync(path, { throwIfNoEntry: false })) return;
  }
  throw new Error(`cannot remove ${path}: another process keeps changing it`);
}
