/** Decides which files are copied, in either direction: what git does not ignore, and `--include`. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { orUndefined } from '../../core/result.ts';
import type { Entry } from '../../project/files/entry.ts';
import { listGit } from '../../project/files/git.ts';
import { isForbiddenName } from '../../project/files/fetchable.ts';
import { readEntry, readLocalEntry } from '../../project/files/listing.ts';
import { isResultsDirectory } from '../../project/copy/results-directory.ts';
import { findIgnored, type Selection, selectProject } from '../../project/copy/selection.ts';
import { checkSizeLimit } from '../../project/copy/size-limit.ts';
import {
  isAtOrBelow,
  isBytecode,
  joinName,
  listAllAncestors,
  listAncestors,
} from '../../project/files/names.ts';
import { isIncluded } from '../include-plan.ts';
import { readPathStatus } from '../includes.ts';
import { readProjectRecord } from '../state/project-record.ts';
import type { ListingScope, RemoteListing } from '../node/remote-listing.ts';

/** The copied set: the data that decides, along with the ignore rules, whether a name is copied. */
export interface FileSet extends ListingScope {
  readonly root: string;
  /** The files that are known to be in the set, including all that git tracks. */
  readonly names: ReadonlySet<string>;
}

/** The local part of the set. `entries` has no directories, and nothing behind a symbolic link. */
export interface LocalFiles extends FileSet, Selection {}

/**
 * Lists the local files of the set.
 *
 * @param workingDirectory The name of a directory that must exist even if it is ignored.
 */
export function selectFiles(
  root: string,
  includedNames: readonly string[],
  workingDirectory: string,
): LocalFiles {
  const includedPaths = includedNames
    .filter((name) => readPathStatus(root, name) === 'present')
    .map((name) => join(root, name));
  const selection = selectProject(root, includedPaths);
  const listed = selection.entries.filter(({ name }) => !isBytecode(name));
  const candidates = [
    ...selection.directories,
    ...listed.flatMap(({ name, kind }) => (kind === 'directory' ? join(name, '.') : dirname(name))),
    workingDirectory,
  ];
  const directories = selectRealDirectories(root, candidates);

  // git still lists the tracked files of a directory that has been replaced with a link.
  const isReachable = (name: string): boolean =>
    !name.includes('/') || directories.has(dirname(name));
  const entries = listed.filter(({ name, kind }) => kind !== 'directory' && isReachable(name));
  const names = new Set(entries.map(({ name }) => name));
  const parents = listAllAncestors([...names, ...includedNames]);
  // Outside a repository, even one whose files are all ignored has rules that nothing else applies.
  const tops = new Set(['.', ...parents, ...(isRepository(root, '.') ? [] : directories)]);
  return {
    root,
    entries,
    names,
    directories: [...directories],
    ignored: selection.ignored.filter((name) => !isIncluded(includedNames, name)),
    repositories: [...tops].filter((top) => isRepository(root, top)),
    parents,
    includedNames,
  };
}

/** Throws if the files that are not included exceed the size limit. */
export function checkProjectSize({ root, entries, includedNames }: LocalFiles): void {
  const limited = entries.filter(({ name }) => !isIncluded(includedNames, name));
  checkSizeLimit('the project', { root, entries: limited });
}

/**
 * Describes the set from git's indexes alone. That is enough for a fetch, and much faster than
 * `selectFiles`.
 *
 * @param repositories The names of the repositories, of which those that are gone are ignored.
 */
export function readFileSet(
  root: string,
  includedNames: readonly string[],
  repositories: readonly string[],
): FileSet {
  const tops = repositories.filter((top) => isRepository(root, top));
  const names = tops.flatMap((top) =>
    listGit(join(root, top), ['ls-files', '-z']).map((name) => joinName(top, name)),
  );
  const parents = listAllAncestors([...names, ...includedNames]);
  return { root, names: new Set(names), parents, repositories: tops, includedNames };
}

function isRepository(root: string, name: string): boolean {
  return existsSync(`${root}/${name}/.git`);
}

/** Returns those of the names and their ancestors that are reached without following a link. */
function selectRealDirectories(root: string, names: readonly string[]): Set<string> {
  const directories = new Set<string>();
  for (const name of new Set(names)) {
    if (isForbiddenName(name) || isBytecode(name)) continue;
    for (const each of [...listAncestors(name), name]) {
      if (!directories.has(each) && readLocalEntry(root, each)?.kind !== 'directory') break;
      directories.add(each);
    }
  }
  return directories;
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
  const undecided: Pick<Entry, 'name' | 'kind'>[] = [];
  for (const entry of entries) {
    const { name } = entry;
    if (isBytecode(name)) excluded.add(name);
    else if (isSelected(set, name)) continue;
    else if (isAtOrBelow(name, ignoredNames) || isAtOrBelow(name, results)) excluded.add(name);
    else if (set.repositories.length > 0 && !isForbiddenName(name)) undecided.push(entry);
  }
  for (const name of listIgnoredLocally(set.root, undecided)) excluded.add(name);
  return excluded;
}

/** Returns those of a project's files that are in the set, according to its own rules and includes. */
export function selectCopied(
  root: string,
  repositories: readonly string[],
  files: readonly Pick<Entry, 'name' | 'kind'>[],
): string[] {
  if (files.length === 0) return [];
  const includedNames = readProjectRecord(root).includes.map(({ name }) => name);
  const set = readFileSet(root, includedNames, repositories);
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

function isSelected({ names, parents, includedNames }: FileSet, name: string): boolean {
  return names.has(name) || parents.has(name) || isIncluded(includedNames, name);
}

/** Returns the names of the entries that local git ignores, or would if they existed. */
export function listIgnoredLocally(
  root: string,
  entries: readonly Pick<Entry, 'name' | 'kind'>[],
): string[] {
  const queries = entries.map((entry) => toQuery(root, entry));
  const ignored = new Set<string>();
  for (const top of new Set(queries.map((query) => query.top))) {
    if (!isRepository(root, top)) continue;
    const paths = queries.filter((query) => query.top === top).map(({ path }) => path);
    for (const path of findIgnored(root, top, paths)) ignored.add(path);
  }
  return queries.filter(({ path }) => ignored.has(path)).map(({ name }) => name);
}

/** Finds the repository whose rules apply, and the path to ask about. git refuses one behind a link. */
function toQuery(root: string, { name, kind }: Pick<Entry, 'name' | 'kind'>) {
  let top = '.';
  for (const each of [...listAncestors(name), name]) {
    const local = readLocalEntry(root, each);
    if (!local) break;
    if (local.kind !== 'directory') return { name, top, path: each };
    if (each !== name && isRepository(root, each)) top = each;
  }
  return { name, top, path: kind === 'directory' ? `${name}/` : name };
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
