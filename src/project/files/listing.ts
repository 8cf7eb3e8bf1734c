/** Lists local files. */
import { lstatSync, readdirSync, readlinkSync, realpathSync } from 'node:fs';
import { basename, join } from 'node:path';
import { orUndefined } from '../../core/result.ts';
import { ignoreMissing } from '../../os/system-error.ts';
import {
  createDirectoryEntry,
  createLinkEntry,
  createUnreadableEntry,
  type Entry,
} from './entry.ts';
import { listAncestors } from './names.ts';

/** Returns `name` and everything below it, except the contents of `.git` and what matches `skipped`. */
export function listTree(root: string, name: string, skipped?: RegExp): Entry[] {
  const entry = skipped?.test(name) ? undefined : readEntry(root, name);
  if (!entry) return [];
  if (entry.kind !== 'directory' || basename(name) === '.git') return [entry];

  try {
    const children = orUndefined(() => readdirSync(`${root}/${name}`), ignoreMissing) ?? [];
    return [entry, ...children.flatMap((child) => listTree(root, join(name, child), skipped))];
  } catch {
    return [createUnreadableEntry(name)];
  }
}

/** Describes a file without following a final link. Returns undefined if it does not exist. */
export function readEntry(root: string, name: string): Entry | undefined {
  const path = `${root}/${name}`;
  const stats = lstatSync(path, { throwIfNoEntry: false });
  // A name that is not UTF-8 has been decoded lossily, so its file only seems to be missing.
  if (!stats) return name.includes('\ufffd') ? createUnreadableEntry(name) : undefined;
  if (stats.isSymbolicLink()) return createLinkEntry(name, readlinkSync(path));
  if (stats.isDirectory()) return createDirectoryEntry(name);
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
