/** Finds what has changed in a workspace, and which of those changes stay there. */
import { formatNames } from '../core/text/name-list.ts';
import { quoteForShell } from '../core/text/shell-command.ts';
import {
  DIRECTORY_DIGEST,
  type Entry,
  groupByParent,
  isBytecode,
  listAllAncestors,
  listAncestors,
  trimSlash,
} from '../project/listing.ts';
import type { Comparison } from './comparison.ts';
import { findExcluded } from './file-set.ts';
import type { FileState, SyncRecord } from './record.ts';
import { type RemoteListing } from './remote-listing.ts';

/** How a workspace differs from its record. */
export interface Changes {
  /** The new and changed entries that are in the set. */
  readonly entries: readonly Entry[];
  /** The names in the set that have disappeared. */
  readonly missingNames: readonly string[];
  /** The ignored files that a command has written, or the top of the ignored directory around them. */
  readonly ignoredPlaces: readonly string[];
}

/** Compares the node's listing with the record. */
export function findRemoteChanges(comparison: Comparison): Changes {
  const { record, local, remote } = comparison;
  const changed = [...remote.entries.values()].filter(
    ({ name, version }) => record.files.get(name)?.version !== version,
  );
  const missing = listMissing(comparison);
  const written = changed.filter(({ kind }) => kind !== 'directory').map(({ name }) => name);
  const filled = [...written, ...remote.prunedNames];
  const directories = new Set([...listAllAncestors(filled), ...remote.prunedNames]);
  const excluded = findExcluded(local, remote, [
    ...changed,
    ...missing,
    ...[...directories].map((name) => ({ name, kind: 'directory' as const })),
  ]);
  excludeIgnoredParents(remote, changed, excluded);

  function findPlace(name: string): string[] {
    const top = [...listAncestors(name), name].find((each) => excluded.has(each));
    if (top === undefined) return [];
    return [directories.has(top) ? `${top}/` : top];
  }

  return {
    entries: changed.filter(({ name }) => !excluded.has(name)),
    missingNames: missing.map(({ name }) => name).filter((name) => !excluded.has(name)),
    ignoredPlaces: [...new Set(filled.flatMap(findPlace))],
  };
}

/** What lies in an unreadable directory may still exist. */
function listMissing({ record, remote }: Comparison): Pick<Entry, 'name' | 'kind'>[] {
  const isUnreadable = (name: string): boolean => remote.entries.get(name)?.kind === 'other';
  return [...record.files]
    .filter(([name, { version }]) => version !== undefined && !remote.entries.has(name))
    .filter(([name]) => !listAncestors(name).some(isUnreadable))
    .map(([name, state]) => ({ name, kind: getKind(state) }));
}

/** A new directory that has only ignored contents, such as a virtualenv, is ignored itself. */
function excludeIgnoredParents(
  remote: RemoteListing,
  changed: readonly Entry[],
  excluded: Set<string>,
): void {
  const names = changed.filter(({ kind }) => kind === 'directory').map(({ name }) => name);
  const children = groupByParent(names.length > 0 ? remote.entries.values() : []);
  for (const name of names.sort().reverse()) {
    if (children.get(name)?.every((child) => excluded.has(child.name))) excluded.add(name);
  }
}

/** Returns the kind that the rules of git see. They do not tell links from files. */
export function getKind({ digest }: FileState): Entry['kind'] {
  return digest === DIRECTORY_DIGEST ? 'directory' : 'file';
}

/** Names the ignored places that are new, because they may hold checkpoints. Updates the record. */
export function reportIgnoredPlaces(
  { workspace, record, local, report }: Comparison,
  { ignoredPlaces }: Changes,
): void {
  const places = ignoredPlaces.filter((name) => !isBytecode(name));
  const known = new Set(record.ignoredPlaces);
  const added = omitCopiedPlaces(
    record,
    places.filter((name) => !known.has(name)),
  );
  record.ignoredPlaces = places;
  const isDirectory = (name: string): boolean => name.endsWith('/');
  const names = [...added.filter(isDirectory), ...added.filter((name) => !isDirectory(name))];
  if (names.length === 0) return;

  const node = workspace.peer.host.name;
  const command = `dsh --sync -H ${node} --include ${quoteForShell(`${local.root}/${names[0]}`)} true`;
  const which = names.length > 1 ? 'the first' : 'it';
  report(
    'notice',
    `new files that git ignores stay on ${node}: ${formatNames(names)}; to get ${which}, run: ${command}`,
  );
}

/** The user knows about a place from which files have been copied before. */
function omitCopiedPlaces({ files }: SyncRecord, places: readonly string[]): string[] {
  if (places.length === 0) return [];
  const copied = [...files].filter(([, state]) => getKind(state) === 'file').map(([name]) => name);
  const parents = listAllAncestors(copied);
  return places.filter((name) =>
    name.endsWith('/') ? !parents.has(trimSlash(name)) : !files.has(name),
  );
}
