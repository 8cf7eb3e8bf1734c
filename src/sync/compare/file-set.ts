/** Decides which files are copied, in either direction: what git does not ignore, as the decisions amend it. */
import { dirname, join } from 'node:path';
import { orUndefined } from '../../core/result.ts';
import { type Project, readDecisions } from '../../project/copy/identity.ts';
import { findIgnoreRules } from '../../project/copy/ignored.ts';
import { createPathFilter, type PathFilter } from '../../project/copy/path-filter.ts';
import { isRepository } from '../../project/copy/root.ts';
import { type Base, getKind } from '../../project/files/base.ts';
import { type Entry, getStableVersion } from '../../project/files/entry.ts';
import { listGit } from '../../project/files/git.ts';
import { isForbiddenName } from '../../project/files/fetchable.ts';
import { readEntry, readLocalEntry } from '../../project/files/listing.ts';
import { isResultsDirectory } from '../../project/copy/results-directory.ts';
import { type Selection, selectProject } from '../../project/copy/selection.ts';
import { checkSizeLimit, withoutIncluded } from '../../project/copy/size-limit.ts';
import {
  isAtOrBelow,
  isBytecode,
  joinName,
  listAllAncestors,
  listAncestors,
} from '../../project/files/names.ts';
import type { ListingScope, RemoteListing } from '../node/remote-listing.ts';
import { Recent } from '../state/recent.ts';

/** The copied set: the data that decides, along with the ignore rules, whether a name is copied. */
export interface FileSet extends ListingScope {
  readonly root: string;
  /** The files that are known to be in the set, including all that git tracks. */
  readonly names: ReadonlySet<string>;
}

/** The local part of the set. `entries` has no directories, and nothing behind a symbolic link. */
export interface LocalFiles extends FileSet, Selection {
  /** The modification time of each of the `directories`. */
  readonly directoryTimes: ReadonlyMap<string, number>;
}

/** The last result of `readFileSet` for each root, and a description of all that it depends on. */
const trackedSets = new Recent<readonly [inputs: string, FileSet]>();

/**
 * Lists the local files of the set.
 *
 * @param workingDirectory The name of a directory that must exist even if it is ignored.
 */
export function selectFiles(
  root: string,
  filter: PathFilter,
  workingDirectory: string,
): LocalFiles {
  const selection = selectProject(root, filter);
  const listed = selection.entries.filter(({ name }) => !isBytecode(name));
  const candidates = [
    ...selection.directories,
    ...listAllAncestors(listed.map(({ name }) => name)),
    ...listed.filter(({ kind }) => kind === 'directory').map(({ name }) => name),
    workingDirectory,
  ];
  const directoryTimes = readRealDirectories(root, candidates);
  const directories = [...directoryTimes.keys()];

  // git still lists the tracked files of a directory that has been replaced with a link.
  const isReachable = (name: string): boolean =>
    !name.includes('/') || directoryTimes.has(dirname(name));
  const entries = listed.filter(({ name, kind }) => kind !== 'directory' && isReachable(name));
  const names = new Set(entries.map(({ name }) => name));
  const parents = listParents(names, filter);
  // Outside a repository, even one whose files are all ignored has rules that nothing else applies.
  const tops = new Set(['.', ...parents, ...(isRepository(root, '.') ? [] : directories)]);
  return {
    root,
    entries,
    names,
    directories,
    directoryTimes,
    omitted: selection.omitted.filter((name) => !filter.isIncluded(name)),
    repositories: [...tops].filter((top) => isRepository(root, top)),
    parents,
    filter,
  };
}

/** Throws if the files that are not included exceed the size limit. */
export function checkProjectSize(files: LocalFiles): void {
  checkSizeLimit('the project', withoutIncluded(files, files.filter));
}

/**
 * Describes the set from git's indexes alone. That is enough for a fetch, and much faster than
 * `selectFiles`.
 *
 * @param repositories The names of the repositories, of which those that are gone are ignored.
 */
export function readFileSet(
  root: string,
  filter: PathFilter,
  repositories: readonly string[],
): FileSet {
  const tops = repositories.filter((top) => isRepository(root, top));
  const indexes = tops.map((top) => readLocalEntry(root, `${top}/.git/index`));
  const describe = (findVersion: (index: Entry) => string): string =>
    JSON.stringify([tops, filter.decisions, indexes.map((index) => index && findVersion(index))]);
  const [inputs, known] = trackedSets.get(root) ?? [];
  if (!indexes.includes(undefined) && inputs === describe(({ version }) => version)) return known!;

  const stableInputs = describe(getStableVersion);
  const tracked = tops.flatMap((top) =>
    listGit(join(root, top), ['ls-files', '-z']).map((name) => joinName(top, name)),
  );
  const names = new Set(tracked.filter((name) => !filter.isLeftOut(name)));
  const set = { root, names, parents: listParents(names, filter), repositories: tops, filter };
  trackedSets.set(root, [stableInputs, set]);
  return set;
}

function listParents(names: Iterable<string>, { decisions }: PathFilter): Set<string> {
  return listAllAncestors(names).union(
    listAllAncestors(decisions.included.map(({ name }) => name)),
  );
}

/** Returns the time of each of the names and their ancestors that is reached without following a link. */
function readRealDirectories(root: string, names: readonly string[]): Map<string, number> {
  const times = new Map<string, number>();
  for (const name of new Set(names)) {
    if (isForbiddenName(name) || isBytecode(name)) continue;
    for (const each of [...listAncestors(name), name].filter((other) => !times.has(other))) {
      const entry = readLocalEntry(root, each);
      if (entry?.kind !== 'directory') break;
      times.set(each, entry.mtimeMs!);
    }
  }
  return times;
}

/**
 * Returns the names of the entries that are not in the set. The node knows the .gitignore files that
 * a command has written, and only the caller knows the user's other rules, so both are asked.
 */
export function findExcluded(
  set: FileSet,
  { ignoredNames }: Pick<RemoteListing, 'ignoredNames'>,
  entries: readonly Pick<Entry, 'name' | 'kind'>[],
): Set<string> {
  const results = findResultsDirectories(set.root, entries);
  const excluded = new Set<string>();
  const unknown: Pick<Entry, 'name' | 'kind'>[] = [];
  for (const entry of entries) {
    const { name } = entry;
    if (isBytecode(name)) excluded.add(name);
    else if (isSelected(set, name)) continue;
    else if (set.filter.isLeftOut(name)) excluded.add(name);
    else if (isAtOrBelow(name, ignoredNames) || isAtOrBelow(name, results)) excluded.add(name);
    else if (set.repositories.length > 0 && !isForbiddenName(name)) unknown.push(entry);
  }
  for (const name of findIgnoreRules(set.root, unknown).keys()) excluded.add(name);
  return excluded;
}

/** Returns those of a project's files that are in the set, according to its own rules and decisions. */
export function selectCopied(
  project: Project,
  repositories: readonly string[],
  files: readonly Pick<Entry, 'name' | 'kind'>[],
): string[] {
  if (files.length === 0) return [];
  const set = readFileSet(project.root, createPathFilter(readDecisions(project)), repositories);
  const excluded = findExcluded(set, { ignoredNames: new Set() }, files);
  return files.map(({ name }) => name).filter((name) => !excluded.has(name));
}

/** Returns the directories at or above the entries that are for the results of handed-over jobs. */
function findResultsDirectories(
  root: string,
  entries: readonly Pick<Entry, 'name' | 'kind'>[],
): Set<string> {
  const paths = entries.map(({ name, kind }) => (kind === 'directory' ? `${name}/` : name));
  const directories = [...listAllAncestors(paths)].filter((name) => !isForbiddenName(name));
  return new Set(directories.filter((name) => isResultsDirectory(root, name)));
}

function isSelected({ names, parents, filter }: FileSet, name: string): boolean {
  return names.has(name) || parents.has(name) || filter.isIncluded(name);
}

/** Returns the names of a base that the user has deleted. A file that still exists has only left the set. */
export function listDeleted(base: Base, { root, names, directoryTimes }: LocalFiles): string[] {
  return [...base.common.keys()]
    .filter((name) => !names.has(name) && !directoryTimes.has(name) && !isForbiddenName(name))
    .filter((name) => isGone(root, { name, kind: getKind(base.common.get(name)!) }));
}

/** Returns whether the project certainly has nothing of this kind under this name, without following a link. */
export function isGone(root: string, { name, kind }: Pick<Entry, 'name' | 'kind'>): boolean {
  for (const each of [...listAncestors(name), name]) {
    const found = orUndefined(() => readEntry(root, each)?.kind ?? 'missing');
    if (found === undefined) return false;
    const needsDirectory = each !== name || kind === 'directory';
    if (found === 'missing' || (found === 'directory') !== needsDirectory) return true;
  }
  return false;
}
