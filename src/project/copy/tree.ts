/** Describes a directory to copy, and applies the export policy to it. */
import { realpathSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import type { AccessCheck } from '../../export-policy/path-access.ts';
import type { Entry } from '../files/entry.ts';
import { dependsOnLocation } from '../files/fetchable.ts';
import { findRealPath, readEntry } from '../files/listing.ts';
import type { Selection } from './selection.ts';

/** A directory to copy. */
export interface Tree extends Selection {
  /** The directory's path, free of symbolic links. */
  readonly root: string;
  /** The root as the user's variables spell it. */
  readonly alias: string;
  /** The absolute target of each symbolic link that would break if it was copied as it is. */
  readonly links: readonly (readonly [name: string, target: string])[];
}

/** Returns the tree of the chosen part of a directory. Throws if that does not exist. */
export function createTree(alias: string, { entries, directories, omitted }: Selection): Tree {
  const root = realpathSync(alias);
  const all = entries.filter((entry) => entry.kind === 'link');
  const links = all.filter(dependsOnLocation).map(({ name, text }) => {
    const target = findRealPath(`${root}/${name}`) ?? resolve(root, dirname(name), text);
    return [name, target] as const;
  });
  return { root, alias, entries, directories, omitted, links };
}

/** Returns the entries to pass to rsync, and a notice for each file that must be left out. */
export function selectSendable(
  { root, entries, directories, links }: Omit<Tree, 'alias' | 'omitted'>,
  policy: AccessCheck,
): { entries: Entry[]; notices: string[] } {
  const linkNames = new Set(links.map(([name]) => name));
  const sendable = directories.flatMap((name) => readDirectory(root, name));
  const notices: string[] = [];
  const realDirectories = new Map<string, string | undefined>();
  for (const entry of entries) {
    const parent = dirname(`${root}/${entry.name}`);
    const directory = realDirectories.getOrInsertComputed(parent, findRealPath) ?? parent;
    const notice = explainOmission(`${directory}/${basename(entry.name)}`, entry, policy);
    if (notice) notices.push(notice);
    // For `.`, rsync would also send the directory's unselected entries.
    else if (!linkNames.has(entry.name) && entry.name !== '.') sendable.push(entry);
  }
  return { entries: sendable, notices };
}

/** Returns a directory's entry, or none if it has vanished or its name is not UTF-8. */
function readDirectory(root: string, name: string): Entry[] {
  const entry = readEntry(root, name);
  return entry?.kind === 'directory' ? [entry] : [];
}

function explainOmission(path: string, { kind }: Entry, policy: AccessCheck): string | undefined {
  if (kind === 'other') return `skipped ${path}, which cannot be copied`;
  if (kind !== 'file') return undefined;
  if (policy(path, 'read')) return undefined;
  return `skipped ${path}, which is protected; to send it, pass --allow ${path}`;
}
