/** Lists local files. */
import { lstatSync, readdirSync, readlinkSync, realpathSync } from 'node:fs';
import { basename } from 'node:path';
import { orUndefined } from '../../core/result.ts';
import { ignoreMissing } from '../../os/system-error.ts';
import {
  createDirectoryEntry,
  createLinkEntry,
  createUnreadableEntry,
  type Entry,
} from './entry.ts';
import { joinName, listAncestors } from './names.ts';

/** Returns `name` and everything below it, except the contents of `.git` and what matches `skipped`. */
export function listTree(root: string, name: string, skipped?: RegExp): Entry[] {
  return walkTree(root, name, (entry) => skipped?.test(entry.name) ?? false).toArray();
}

/** Yields `name` and everything below it, except the contents of `.git` and the skipped trees. */
export function* walkTree(
  root: string,
  name: string,
  isSkipped: (entry: Entry) => boolean,
): Generator<Entry, undefined> {
  const entry = readEntry(root, name);
  if (!entry || isSkipped(entry)) return;
  const children = entry.kind === 'directory' ? readChildren(root, name) : [];
  yield children ? entry : createUnreadableEntry(name);
  for (const child of children ?? []) yield* walkTree(root, joinName(name, child), isSkipped);
}

/** Returns the base names in a directory, or undefined if they or their attributes cannot be read. */
function readChildren(root: string, name: string): string[] | undefined {
  if (basename(name) === '.git') return [];
  return orUndefined(
    () => orUndefined(() => readdirSync(`${root}/${name}/.`), ignoreMissing) ?? [],
  );
}

/** Describes a file without following a final link. Returns undefined if it does not exist. */
export function readEntry(root: string, name: string): Entry | undefined {
  const path = `${root}/${name}`;
  const stats = lstatSync(path, { throwIfNoEntry: false });
  // A name that is not UTF-8 has been decoded lossily, so its file only seems to be missing.
  if (!stats) return name.includes('\ufffd') ? createUnreadableEntry(name) : undefined;
  if (stats.isSymbolicLink()) return createLinkEntry(name, readlinkSync(path));
  if (stats.isDirectory()) return createDirectoryEntry(name, stats.mtimeMs);
  if (!stats.isFile()) return { ...createUnreadableEntry(name), isSpecial: true };
  const { size, mtimeMs, ctimeMs } = stats;
  // A template would keep its parts, which take several times as much memory.
  const version = [size, mtimeMs, ctimeMs].join(' ');
  return { name, kind: 'file', size, version, mtimeMs, ctimeMs };
}

/** Describes a file like `readEntry`, or returns undefined if it cannot be read. */
export function readLocalEntry(root: string, name: string): Entry | undefined {
  return orUndefined(() => readEntry(root, name));
}

/** Describes a file without following any link. Returns undefined if no directories lead to it. */
export function readReachableEntry(root: string, name: string): Entry | undefined {
  const isDirectory = (each: string): boolean => readEntry(root, each)?.kind === 'directory';
  return listAncestors(name).every(isDirectory) ? readEntry(root, name) : undefined;
}

/** Resolves the symbolic links in a path. Returns undefined if it does not exist. */
export function findRealPath(path: string): string | undefined {
  return orUndefined(() => realpathSync.native(path));
}
