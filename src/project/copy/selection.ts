/** Finds the project, and selects the files to copy. */
import { existsSync, readdirSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join, relative, resolve } from 'node:path';
import { orUndefined } from '../../core/result.ts';
import { isWithin } from '../../core/text/path.ts';
import type { Entry } from '../files/entry.ts';
import { joinRecords, listGit } from '../files/git.ts';
import { findRealPath, listTree, readEntry } from '../files/listing.ts';
import { joinName, listAllAncestors, listAncestors, trimSlash } from '../files/names.ts';
import { isResultsDirectory } from './results-directory.ts';

/** The chosen part of a directory. All names are relative to that directory. */
export interface Selection {
  readonly entries: readonly Entry[];
  /** The directories to create even if they get no entries: all, down to the top of each ignored one. */
  readonly directories: readonly string[];
  /** The ignored files, and the top of each ignored directory that is not empty. `entries` may add some. */
  readonly ignored: readonly string[];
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

/**
 * Returns the root of the enclosing git repository, or else the working directory.
 *
 * @throws If that is the home directory or one of its parents, which nobody means to copy.
 */
export function findProjectRoot(): string {
  const root = findRepository(process.cwd()) ?? process.cwd();
  if (root !== '/' && !isWithin(findRealPath(homedir()) ?? homedir(), root)) return root;
  throw new Error(`dsh would copy all of ${root}; change to a project, or run git init in it`);
}

function findRepository(path: string): string | undefined {
  if (path === '/') return undefined;
  return existsSync(`${path}/.git`) ? path : findRepository(dirname(path));
}

/** Returns a project's root as $PWD spells it, which may be through a link. */
export function findAlias(root: string): string {
  const alias = resolve(process.env['PWD'] ?? '', relative('.', root));
  return findRealPath(alias) === root ? alias : root;
}

/** Selects the files that git does not ignore, and those of `--include`, which follows a link. */
export function selectProject(root: string, includedPaths: readonly string[]): Selection {
  const included = includedPaths.flatMap((path) => listIncluded(root, path));
  const selection = selectUnignored(root, '.');
  const byName = new Map<string, Entry>();
  for (const entry of [...selection.entries, ...included]) {
    if (!SKIPPED.test(entry.name)) byName.set(trimSlash(entry.name), entry);
  }
  return { ...selection, entries: [...byName.values()] };
}

/** Returns the ignored names that are left out or left empty. */
export function listOmitted({ entries, ignored }: Selection): string[] {
  const copied = new Set(entries.map(({ name }) => trimSlash(name)));
  return ignored.filter((name) => !copied.has(name));
}

/**
 * Returns the omitted names for a notice. Those that a command is most likely to miss come first,
 * because a long list is cut short: shallow ones, and among those, dot-names and directories.
 */
export function describeOmitted(selection: Selection): string[] {
  const directories = new Set(selection.directories);
  const rank = (name: string): number =>
    2 * listAncestors(name).length + (name.startsWith('.') || directories.has(name) ? 0 : 1);
  return listOmitted(selection)
    .filter((name) => !name.includes('__pycache__'))
    .sort((one, other) => rank(one) - rank(other))
    .map((name) => (directories.has(name) ? `${name}/` : name));
}

function listIncluded(root: string, path: string): Entry[] {
  const absolute = [resolve(path), findRealPath(path)].find((each) => each && isWithin(each, root));
  if (!absolute || !existsSync(path)) {
    throw new Error(`--include ${path}: expected a file or directory in the project, ${root}`);
  }
  const name = relative(root, absolute) || '.';
  const isDirectory = existsSync(`${path}/`);
  // The trailing slash makes the listing follow a link.
  return listTree(root, isDirectory ? `${name}/` : name, SKIPPED);
}

/**
 * Selects the files below `top` that git does not ignore. Each nested repository has its own rules.
 */
function selectUnignored(root: string, top: string): Selection {
  if (!existsSync(`${root}/${top}/.git`)) return selectWithoutGit(root);

  const args = ['ls-files', '-z', '--cached', '--others', '--exclude-standard'];
  const names = listGit(join(root, top), args).map((name) => trimSlash(joinName(top, name)));
  // A tracked file's directory may have been replaced with a file.
  const parents = new Set(
    [...new Set(names.map(dirname))].filter((name) => existsSync(`${root}/${name}/`)),
  );
  const listed = names.flatMap(
    (name) => (parents.has(dirname(name)) ? readEntry(root, name) : undefined) ?? [],
  );
  const isRepository = ({ name, kind }: Entry): boolean =>
    kind === 'directory' && existsSync(`${root}/${name}/.git`);
  return mergeSelections([
    { entries: listed.filter((entry) => !isRepository(entry)), ...walk(root, top, listed) },
    ...listed.filter(isRepository).map(({ name }) => selectUnignored(root, name)),
  ]);
}

/** Selects everything but the results of handed-over jobs, and what the repositories below ignore. */
function selectWithoutGit(root: string): Selection {
  const all = listTree(root, '.', SKIPPED);
  const directories = all
    .filter(({ name, kind }) => kind === 'directory' && name !== '.')
    .map(({ name }) => name);
  const tops = new Set(
    directories.filter(
      (name) => isResultsDirectory(root, name) || existsSync(`${root}/${name}/.git`),
    ),
  );
  const isBelowTop = (name: string): boolean => listAncestors(name).some((each) => tops.has(each));
  const outermost = [...tops].filter((name) => !isBelowTop(name));
  const ignored = outermost.filter((name) => isResultsDirectory(root, name));
  const repositories = outermost.filter((name) => !ignored.includes(name));
  const entries = all.filter(({ name }) => !isBelowTop(name) && !tops.has(name));
  return mergeSelections([
    { entries, directories: repositories, ignored },
    ...repositories.map((name) => selectUnignored(root, name)),
  ]);
}

function mergeSelections(parts: readonly Selection[]): Selection {
  return {
    entries: parts.flatMap(({ entries }) => entries),
    directories: parts.flatMap(({ directories }) => directories),
    ignored: parts.flatMap(({ ignored }) => ignored),
  };
}

/**
 * Finds what git has not listed, one level at a time. git's own list of ignored names would not do,
 * because it hides the directories below one that has only ignored files.
 */
function walk(root: string, top: string, listed: readonly Entry[]): Omit<Selection, 'entries'> {
  const names = listed.map(({ name }) => name);
  const known = new Set([...names, ...listAllAncestors(names)]);
  const directories: string[] = [];
  const ignored: string[] = [];
  let level = [top];
  while (level.length > 0) {
    const children: Child[] = [];
    for (const child of level.flatMap((name) => listChildren(root, name))) {
      const { name, isDirectory } = child;
      // Unlike other ignored directories, one with results is not even created empty.
      if (isDirectory && !known.has(name) && isResultsDirectory(root, name)) ignored.push(name);
      else children.push(child);
    }
    const subdirectories = children
      .filter(({ isDirectory }) => isDirectory)
      .map(({ name }) => name);
    const unknown = subdirectories.filter((name) => !known.has(name));
    const ignoredDirectories = findIgnored(root, top, unknown);
    for (const { name, isDirectory } of children) {
      if (isDirectory) directories.push(name);
      const isOmitted = isDirectory
        ? ignoredDirectories.has(name) && !isEmptyDirectory(`${root}/${name}`)
        : !known.has(name);
      if (isOmitted) ignored.push(name);
    }
    level = subdirectories.filter(
      (name) => !ignoredDirectories.has(name) && !existsSync(`${root}/${name}/.git`),
    );
  }
  return { directories, ignored };
}

function listChildren(root: string, directory: string): Child[] {
  const children = orUndefined(() => readdirSync(`${root}/${directory}`, { withFileTypes: true }));
  return (children ?? [])
    .map((child) => ({ name: joinName(directory, child.name), isDirectory: child.isDirectory() }))
    .filter(({ name }) => !SKIPPED.test(name));
}

/**
 * Returns the names that the rules of a repository match, whether or not they exist or are tracked.
 * All are relative to `root`. A trailing slash marks a directory.
 */
export function findIgnored(root: string, top: string, names: readonly string[]): Set<string> {
  if (names.length === 0) return new Set();
  // Without the prefix, git would take a name that starts with a colon for a special pattern.
  const input = joinRecords(
    names.map((name) => `./${top === '.' ? name : name.slice(top.length + 1)}`),
  );
  const args = ['check-ignore', '-z', '--stdin', '--no-index'];
  const ignored = listGit(join(root, top), args, { input, mayFindNothing: true });
  return new Set(ignored.map((name) => join(top, name)));
}

function isEmptyDirectory(path: string): boolean {
  return orUndefined(() => readdirSync(path))?.length === 0;
}
