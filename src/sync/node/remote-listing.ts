/**
 * Lists and hashes the files in a workspace. Nothing that the node reports is trusted.
 *
 * The node runs git and find for every listing, which has two parts. The first has git's status of
 * each repository, and the _children_ of each directory that may have ignored ones in it. The
 * second has the _descendants_ of the others, such as included data sets. The first is requested at
 * once, for the repositories and directories of the last listing.
 *
 * An ignored directory is entered only for an included path or pattern. Otherwise, the listing only
 * looks for the markers that make it disposable.
 */
import { dirname } from 'node:path';
import { hasDisposableName, isDisposable, MARKER_NAMES } from '../../project/copy/disposable.ts';
import type { PathFilter } from '../../project/copy/path-filter.ts';
import { formatFileDigest } from '../../project/files/digest.ts';
import type { Entry } from '../../project/files/entry.ts';
import { isForbiddenName, isTooLong } from '../../project/files/fetchable.ts';
import { isAtOrBelow, isBytecode, listAncestors } from '../../project/files/names.ts';
import { type Description, parseDescription } from './description.ts';
import type { ListingCache, ListingExtent } from './listing-cache.ts';
import { findOpenNames } from './open-files.ts';
import { formatStatus, parseStatus } from './remote-status.ts';
import { formatBatches, type ShellSession } from './shell-session.ts';
import type { Workspace } from './workspace.ts';

/** The contents of a workspace, keyed by names relative to the project. */
export interface RemoteListing {
  readonly entries: ReadonlyMap<string, Entry>;
  /** The directories that have contents which are not listed. */
  readonly prunedNames: ReadonlySet<string>;
  /** The files that the workspace's .gitignore files match, and the top of each such directory. */
  readonly ignoredNames: ReadonlySet<string>;
  /** The files that a process has open for writing. */
  readonly openNames: ReadonlySet<string>;
  /** The directories that have a marker (`disposable.ts`). */
  readonly markedNames: ReadonlySet<string>;
}

/** The paths that a listing must cover, even in an ignored directory. */
export interface ListingScope {
  /**
   * The top-level directories of the local repositories, starting with `.` if that is one. Outside
   * them, nothing is ignored.
   */
  readonly repositories: readonly string[];
  /** The directories whose children are needed. */
  readonly parents: ReadonlySet<string>;
  readonly filter: PathFilter;
}

/** The first part of a listing, which is requested before the scope is known. */
export interface ListingStart {
  readonly guess: ListingExtent;
  readonly response: Promise<Description>;
}

const MARKER_SUFFIXES = MARKER_NAMES.map((name) => `/${name}`);

/**
 * Starts a listing on the node, which runs while the caller lists its own files.
 *
 * @param guess What it lacks takes further round trips, and what it has in excess is dropped.
 */
export function startListing(cache: ListingCache, guess = cache.readExtent()): ListingStart {
  const response = requestChildren(cache, guess);
  // The caller may fail first.
  response.catch(() => {});
  return { guess, response };
}

/** Lists a workspace, without entering ignored directories. */
export async function listWorkspace(
  workspace: Workspace,
  scope: ListingScope,
  start = startListing(workspace.cache, {
    tops: scope.repositories,
    parents: selectParents(scope, []),
    probed: [],
  }),
): Promise<RemoteListing> {
  try {
    return await completeListing(workspace, scope, start);
  } catch (error) {
    // A guess or a difference may have been too large, and must not fail the next command too.
    workspace.cache.clear();
    throw error;
  }
}

async function completeListing(
  workspace: Workspace,
  scope: ListingScope,
  start: ListingStart,
): Promise<RemoteListing> {
  const { cache } = workspace;
  let { guess } = start;
  let guessed = await start.response;
  let status = parseStatus(guessed, scope.repositories);
  while (!new Set(status.tops).isSubsetOf(new Set(guess.tops))) {
    guess = { tops: status.tops, parents: selectParents(scope, status.parents), probed: [] };
    guessed = await requestChildren(cache, guess);
    status = parseStatus(guessed, scope.repositories);
  }
  const { ignoredNames } = status;
  const parents = selectParents(scope, status.parents);
  const probed = status.ignoredDirectories.filter((name) => !hasDisposableName(name)).sort();
  const extent = { tops: status.tops, parents, probed };
  const children = await correctChildren(cache, guessed, guess, extent);
  const entered = new Set(parents);

  // git does not list a tree without files, nor the contents of an ignored one that is included.
  const { filter } = scope;
  const marked = new Set(listMarked(children));
  const isDisposableHere = (name: string): boolean =>
    isDisposable(`${name}/`, (each) => marked.has(each));
  const isNeeded = (name: string): boolean =>
    (!isAtOrBelow(name, ignoredNames) && !filter.isLeftOut(name)) ||
    filter.mayInclude(name, isDisposableHere);
  const trees = [...children.prunedNames].filter(
    (name) => !entered.has(name) && mayEnter(name) && isNeeded(name),
  );
  for (const name of trees) entered.add(name);
  const descendants = await requestDescendants(cache, trees);
  cache.saveExtent(extent);

  const { entries } = children;
  for (const [name, entry] of descendants.entries) entries.set(name, entry);
  const writers = children.writers.concat(descendants.writers);
  const openNames = await findOpenNames(workspace, writers, entries.keys());
  removeUnreachable(entries);
  markOpen(entries, openNames);
  const pruned = [...children.prunedNames, ...descendants.prunedNames].filter(
    (name) => !entered.has(name) && entries.has(name),
  );
  const markedNames = new Set([...marked, ...listMarked(descendants)]);
  return { entries, prunedNames: new Set(pruned), ignoredNames, openNames, markedNames };
}

function listMarked({ entries, markedNames }: Description): string[] {
  const isMarker = (name: string): boolean =>
    MARKER_SUFFIXES.some((suffix) => name.endsWith(suffix));
  const parents = entries.keys().filter(isMarker).map(dirname);
  return [...markedNames, ...parents].filter((name) => name !== '.');
}

/**
 * Returns the directories to list one by one, because they may have ignored ones in them. Others are
 * listed as whole trees. The division must be the same before and after a command, for the cache.
 */
function selectParents(scope: ListingScope, remoteParents: Iterable<string>): string[] {
  const { repositories, filter } = scope;
  const candidates = repositories.length > 0 ? [...scope.parents, ...remoteParents] : [];
  const mixed = [...new Set(candidates)].filter(
    (name) => !filter.isIncluded(name) && !filter.isLeftOut(name),
  );
  return [...new Set([...mixed, ...filter.parents])].filter(mayEnter).sort();
}

/** Returns the children of an extent, and asks again only if those of the guess lack some. */
async function correctChildren(
  cache: ListingCache,
  children: Description,
  guess: ListingExtent,
  extent: ListingExtent,
): Promise<Description> {
  const [guessed, needed] = [new Set(guess.parents), new Set(extent.parents)];
  const excess = guessed.difference(needed);
  const isMissed = (name: string): boolean => children.prunedNames.has(name);
  const isProbed = new Set(extent.probed).isSubsetOf(new Set(guess.probed));
  if (!isProbed || needed.difference(guessed).values().some(isMissed)) {
    return await requestChildren(cache, extent);
  }
  if (excess.size === 0) return children;
  const isNeeded = (name: string): boolean => !excess.has(dirname(name));
  return {
    ...children,
    entries: new Map(children.entries.entries().filter(([name]) => isNeeded(name))),
    prunedNames: new Set(children.prunedNames.values().filter(isNeeded)),
  };
}

async function requestChildren(
  cache: ListingCache,
  { tops, parents, probed }: ListingExtent,
): Promise<Description> {
  const commands = [
    ...formatStatus(tops),
    ...formatBatches('describe_children', ['', ...parents]),
    ...formatBatches(`print_marked '${MARKER_NAMES.join(' ')}'`, probed),
  ];
  return parseDescription(await cache.run('children', formatDescription(commands)));
}

async function requestDescendants(
  cache: ListingCache,
  trees: readonly string[],
): Promise<Description> {
  if (trees.length === 0) return parseDescription([]);
  const commands = formatBatches('describe_descendants', trees.toSorted());
  return parseDescription(await cache.run('descendants', formatDescription(commands)));
}

/** Returns whether a directory can have files that are copied. */
function mayEnter(name: string): boolean {
  return !isBytecode(name) && !isForbiddenName(name) && !isTooLong(name);
}

/** Returns a script of commands that describe files. The writers come last, so that none that began earlier is missed. */
function formatDescription(commands: readonly string[]): string {
  return [...commands, 'is_idle || print_writers'].join('\n');
}

/** Removes the entries that find has reached through a link. */
function removeUnreachable(entries: Map<string, Entry>): void {
  const isDirectory = (name: string): boolean => entries.get(name)?.kind === 'directory';
  // Most names follow one from the same directory.
  let reachable = '';
  for (const name of entries.keys()) {
    const length = name.lastIndexOf('/') + 1;
    if (length === reachable.length && name.startsWith(reachable)) continue;
    if (listAncestors(name).every(isDirectory)) reachable = name.slice(0, length);
    else entries.delete(name);
  }
}

/**
 * Gives each open file a version of its own, so that it is fetched again once it is closed. A write to
 * a memory map need not change a file's times.
 */
function markOpen(entries: Map<string, Entry>, openNames: ReadonlySet<string>): void {
  for (const name of openNames) {
    const entry = entries.get(name);
    if (entry) entries.set(name, { ...entry, version: `${entry.version} open` });
  }
}

/** Returns the names of those files that have changed since they were listed, or are open for writing. */
export async function listChangingFiles(
  workspace: Workspace,
  files: readonly Entry[],
): Promise<string[]> {
  const names = files.map(({ name }) => name);
  const commands = formatBatches('describe', names, '-maxdepth 0');
  // A writer need not hold the lock, as when Python's Popen or plain ssh has started it.
  const fields = await workspace.shell.run([...commands, 'print_writers'].join('\n'));
  const { entries, writers } = parseDescription(fields);
  const openNames = await findOpenNames(workspace, writers, names);
  // The version of a file that was open during the listing has a suffix, and so differs too.
  const isChanging = ({ name, version }: Entry): boolean =>
    entries.get(name)?.version !== version || openNames.has(name);
  return files.filter(isChanging).map(({ name }) => name);
}

/** Returns the digests of those regular files that still exist, like `readDigests`. */
export async function readRemoteDigests(
  shell: ShellSession,
  files: readonly Entry[],
): Promise<Map<string, string>> {
  if (files.length === 0) return new Map();
  const names = files.map(({ name }) => name);
  const lines = await shell.run(formatBatches('ignore_missing sha256sum -z', names).join('\n'));
  const hashes = new Map(
    lines.map((line) => [line.replace(/^\w+ {2}\.\//, ''), line.slice(0, 64)]),
  );
  return new Map(
    files.flatMap((file) => {
      const hash = hashes.get(file.name);
      if (hash === undefined || file.kind !== 'file') return [];
      return [[file.name, formatFileDigest(Buffer.from(hash, 'hex'), file.mode!)]];
    }),
  );
}
