/** Selects the local files of the copied set: what git does not ignore, as the decisions amend it. */
import { existsSync, readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { orUndefined } from '../../core/result.ts';
import type { Entry } from '../files/entry.ts';
import { listGit } from '../files/git.ts';
import { readEntry, walkTree } from '../files/listing.ts';
import { isInTree, joinName, listAllAncestors, listAncestors, trimSlash } from '../files/names.ts';
import { createMarkerCheck, isDisposable } from './disposable.ts';
import { checkIgnore } from './ignored.ts';
import { readPathStatus } from './includes.ts';
import type { PathFilter } from './path-filter.ts';
import { isResultsDirectory } from './results-directory.ts';
import { isRepository } from './root.ts';

/** The chosen part of a directory. All names are relative to that directory. */
export interface Selection {
  readonly entries: readonly Entry[];
  /** The directories to create even if they get no entries: all, down to the top of each omitted one. */
  readonly directories: readonly string[];
  /**
   * The files that are ignored or left out, and the top of each such directory that is not empty.
   * `entries` may add some.
   */
  readonly omitted: readonly string[];
}

/** A project, and the decisions about it. */
interface Scope {
  readonly root: string;
  readonly filter: PathFilter;
}

interface Child {
  readonly name: string;
  readonly isDirectory: boolean;
}

/**
 * The pattern of the names that are never copied: repositories, the remains of a killed fetch, and
 * other snapshots.
 */
const SKIPPED = /(?:^|\/)(?:\.git|\.dsh-fetch-\w+|dsh-snapshots\/\w+\/[\da-f]{12}-[^/]+)(?:\/|$)/;

/** Selects the files that git does not ignore and that are not left out, and the included ones. */
export function selectProject(root: string, filter: PathFilter): Selection {
  const scope = { root, filter };
  const selection = isRepository(root, '.') ? selectUnignored(scope, '.') : selectWithoutGit(scope);
  const included = listIncluded(scope, selection);
  const all =
    included.length === 0
      ? selection.entries
      : [...new Map([...selection.entries, ...included].map((each) => [each.name, each])).values()];
  return { ...selection, entries: all.filter(({ name }) => !SKIPPED.test(name)) };
}

/** Returns the omitted names that are missing from a copy, or left empty. */
export function listMissing({ entries, omitted }: Selection): string[] {
  const copied = new Set(entries.map(({ name }) => name));
  return omitted.filter((name) => !copied.has(name));
}

/** Lists the included files among those that git's listing lacks. No link is followed. */
function listIncluded({ root, filter }: Scope, { omitted }: Selection): Entry[] {
  const { included } = filter.decisions;
  if (included.length === 0) return [];
  const isMarked = createMarkerCheck(root);
  const isNeeded = (name: string): boolean =>
    filter.mayInclude(name, (directory) => isDisposable(`${directory}/`, isMarked));
  const isSkipped = ({ name, kind }: Entry): boolean =>
    SKIPPED.test(name) || (kind === 'directory' && !filter.mayInclude(name, () => false));

  const omittedNames = new Set(omitted);
  const named = included
    .map(({ name }) => name)
    .filter((name) => listAncestors(name).some((each) => omittedNames.has(each)))
    .filter((name) => readPathStatus(root, name) === 'present');
  const searched = omitted.filter((name) => filter.isIncluded(name) || isSearched(name));

  /** Returns whether a pattern starts at or above an omitted name, and may match in it. */
  function isSearched(name: string): boolean {
    const starts = included.filter((spec) => spec.glob !== undefined && isInTree(name, spec.name));
    return starts.length > 0 && isNeeded(name);
  }

  return [...searched, ...named]
    .flatMap((name) => walkTree(root, name, isSkipped).toArray())
    .filter(({ name }) => filter.isIncluded(name));
}

/**
 * Selects the files below `top` that git does not ignore. Each nested repository has its own rules.
 */
function selectUnignored(scope: Scope, top: string): Selection {
  const { root, filter } = scope;
  const args = ['ls-files', '-z', '--cached', '--others', '--exclude-standard'];
  // A file with a merge conflict is listed once for each side.
  const names = new Set<string>();
  for (const path of listGit(join(root, top), args)) {
    const name = trimSlash(joinName(top, path));
    if (!filter.isLeftOut(name)) names.add(name);
  }
  const listed = readEntries(root, names);
  const isNested = ({ name, kind }: Entry): boolean =>
    kind === 'directory' && isRepository(root, name);
  return mergeSelections([
    { entries: listed.filter((entry) => !isNested(entry)), ...walk(scope, top, listed) },
    ...listed.filter(isNested).map(({ name }) => selectUnignored(scope, name)),
  ]);
}

/** Describes the names that exist. This pass over the file statuses is what finds the user's edits. */
function readEntries(root: string, names: Iterable<string>): Entry[] {
  const entries: Entry[] = [];
  for (const name of names) {
    try {
      const entry = readEntry(root, name);
      if (entry) entries.push(entry);
    } catch (error) {
      // A tracked file's directory may have been replaced with a file, or with a link to nowhere.
      if (existsSync(`${root}/${dirname(name)}/`)) throw error;
    }
  }
  return entries;
}

/** Selects everything but the results of handed-over jobs, and what the repositories below ignore. */
function selectWithoutGit(scope: Scope): Selection {
  const { root, filter } = scope;
  const [directories, omitted, repositories]: [string[], string[], string[]] = [[], [], []];

  function isSkipped({ name, kind }: Entry): boolean {
    if (name === '.') return false;
    if (SKIPPED.test(name)) return true;
    const isDirectory = kind === 'directory';
    if (isDirectory && isResultsDirectory(root, name)) {
      omitted.push(name);
    } else if (filter.isLeftOut(name)) {
      omitted.push(name);
      if (isDirectory) directories.push(name);
    } else if (isDirectory && isRepository(root, name)) {
      repositories.push(name);
    } else {
      return false;
    }
    return true;
  }

  const entries = walkTree(root, '.', isSkipped).toArray();
  return mergeSelections([
    { entries, directories: [...directories, ...repositories], omitted },
    ...repositories.map((name) => selectUnignored(scope, name)),
  ]);
}

function mergeSelections(parts: readonly Selection[]): Selection {
  if (parts.length === 1) return parts[0]!;
  return {
    entries: parts.flatMap(({ entries }) => entries),
    directories: parts.flatMap(({ directories }) => directories),
    omitted: parts.flatMap(({ omitted }) => omitted),
  };
}

/**
 * Finds what git has not listed, one level at a time. git's own list of ignored names would not do,
 * because it hides the directories below one that has only ignored files.
 */
function walk(
  { root, filter }: Scope,
  top: string,
  listed: readonly Entry[],
): Omit<Selection, 'entries'> {
  const known = new Set<string>();
  for (const { name } of listed) known.add(name);
  for (const name of listAllAncestors(known)) known.add(name);
  const directories: string[] = [];
  const omitted: string[] = [];
  let level = [top];
  while (level.length > 0) {
    const children: Child[] = [];
    for (const child of level.flatMap((name) => listChildren(root, name, known))) {
      const { name, isDirectory } = child;
      // Unlike other ignored directories, one with results is not even created empty.
      if (isDirectory && !known.has(name) && isResultsDirectory(root, name)) omitted.push(name);
      else children.push(child);
    }
    const subdirectories = children
      .filter(({ isDirectory }) => isDirectory)
      .map(({ name }) => name);
    const unknown = subdirectories.filter((name) => !known.has(name));
    const closed = new Set([
      ...checkIgnore(root, top, unknown).keys(),
      ...unknown.filter((name) => filter.isLeftOut(name)),
    ]);
    for (const { name, isDirectory } of children) {
      if (isDirectory) directories.push(name);
      const isOmitted = !isDirectory || (closed.has(name) && !isEmptyDirectory(`${root}/${name}`));
      if (isOmitted) omitted.push(name);
    }
    level = subdirectories.filter((name) => !closed.has(name) && !isRepository(root, name));
  }
  return { directories, omitted };
}

/** Returns a directory's subdirectories, and its other entries unless they are known. */
function listChildren(root: string, directory: string, known: ReadonlySet<string>): Child[] {
  const all = orUndefined(() => readdirSync(`${root}/${directory}`, { withFileTypes: true }));
  const children: Child[] = [];
  for (const child of all ?? []) {
    const [name, isDirectory] = [joinName(directory, child.name), child.isDirectory()];
    if ((isDirectory || !known.has(name)) && !SKIPPED.test(name)) {
      children.push({ name, isDirectory });
    }
  }
  return children;
}

function isEmptyDirectory(path: string): boolean {
  return orUndefined(() => readdirSync(path))?.length === 0;
}
