/** Finds what has changed in a workspace, and which of those changes stay there. */
import {
  findRejection,
  findRemoteChanges,
  getKind,
  type RemoteChanges,
} from '../../project/files/base.ts';
import type { DirectoryEntry, Entry } from '../../project/files/entry.ts';
import { isForbiddenName } from '../../project/files/fetchable.ts';
import { groupByParent, listAllAncestors, listAncestors } from '../../project/files/names.ts';
import type { Comparison } from '../compare/comparison.ts';
import { findExcluded } from '../compare/file-set.ts';
import type { RemoteListing } from '../node/remote-listing.ts';

/**
 * The differences between a workspace and its base. `changes` and `removals` are in the copied set.
 */
export interface Changes extends RemoteChanges {
  readonly ignoredRemovals: readonly string[];
  /** What commands have written outside the set. A directory has contents that are not listed. */
  readonly uncopied: readonly UncopiedEntry[];
  /** The directories of the set that are new, or have a new time. */
  readonly retimed: readonly DirectoryEntry[];
}

/** A file or an unlisted directory that stays on the node. */
export interface UncopiedEntry {
  readonly entry: Entry;
  /** The entry's path, or that of the outermost directory without copied files. That ends with a slash. */
  readonly top: string;
}

/** Compares the node's listing with the base. */
export function findChanges(comparison: Comparison): Changes {
  const { record, local, remote } = comparison;
  const { changes, removals } = findRemoteChanges(record.base, remote.entries.values());
  const missing = removals.filter((name) => isVisible(comparison, name));
  const written = changes.filter(({ kind }) => kind !== 'directory').map(({ name }) => name);
  const filled = [...written, ...remote.prunedNames];
  const directories = new Set([...listAllAncestors(filled), ...remote.prunedNames]);
  const retimed = listRetimed(comparison, changes);
  const excluded = findExcluded(local, remote, [
    ...changes,
    ...retimed,
    ...missing.map((name) => ({ name, kind: getKind(record.base.common.get(name)!) })),
    ...[...directories].map((name) => ({ name, kind: 'directory' as const })),
  ]);
  const created = changes.filter(({ name }) => !record.base.common.has(name));
  excludeIgnoredParents(remote, created, excluded);
  const mixed = findMixedDirectories(remote, directories, excluded);

  function findUncopied(name: string): UncopiedEntry[] {
    const top = [...listAncestors(name), name].find(
      (each) => excluded.has(each) && !mixed.has(each),
    );
    if (top === undefined || !excluded.has(name)) return [];
    return [{ entry: remote.entries.get(name)!, top: directories.has(top) ? `${top}/` : top }];
  }

  return {
    changes: changes.filter(({ name }) => !excluded.has(name)),
    removals: missing.filter((name) => !excluded.has(name)),
    ignoredRemovals: missing.filter((name) => excluded.has(name)),
    uncopied: filled.flatMap(findUncopied),
    retimed: retimed.filter(({ name }) => !excluded.has(name)),
  };
}

function listRetimed({ record, remote }: Comparison, changes: readonly Entry[]): DirectoryEntry[] {
  const hasNewTime = ({ name, mtimeMs }: DirectoryEntry): boolean =>
    (record.base.common.get(name)?.times?.[1] ?? mtimeMs) !== mtimeMs;
  const directories = remote.entries.values().filter((entry) => entry.kind === 'directory');
  const created = changes.filter((entry) => entry.kind === 'directory');
  return [...new Set([...created, ...directories.filter(hasNewTime)])].filter(
    ({ name }) => !isForbiddenName(name),
  );
}

/** Returns whether the listing would have a name if it existed. It omits the contents of some directories. */
function isVisible({ record, remote }: Comparison, name: string): boolean {
  return listAncestors(name).every((ancestor) => {
    const entry = remote.entries.get(ancestor);
    const isSkipped = findRejection(record.base, ancestor, entry)?.reason === 'skipped';
    return !isSkipped && entry?.kind !== 'other' && !remote.prunedNames.has(ancestor);
  });
}

/** Excludes each new directory that has only ignored contents, such as a virtualenv. */
function excludeIgnoredParents(
  remote: RemoteListing,
  created: readonly Entry[],
  excluded: Set<string>,
): void {
  const names = created.filter(({ kind }) => kind === 'directory').map(({ name }) => name);
  const children = groupByParent(names.length > 0 ? remote.entries.values() : []);
  for (const name of names.sort().reverse()) {
    if (children.get(name)?.every((child) => excluded.has(child.name))) excluded.add(name);
  }
}

/**
 * Returns the directories that have copied files, if any of `directories` could be one although it
 * is excluded. git matches `logs/` with the rule `logs/*`, even if the next one is `!logs/.gitkeep`.
 */
function findMixedDirectories(
  { entries, prunedNames }: RemoteListing,
  directories: ReadonlySet<string>,
  excluded: ReadonlySet<string>,
): ReadonlySet<string> {
  if (![...directories].some((name) => excluded.has(name) && !prunedNames.has(name))) {
    return new Set();
  }
  const copied = [...entries.values()].filter(
    ({ name, kind }) => kind !== 'directory' && !excluded.has(name),
  );
  return listAllAncestors(copied.map(({ name }) => name));
}
