/** Lists and hashes the files in a workspace. Nothing that the node reports is trusted. */
import { isForbiddenName, isTooLong } from '../project/fetchable.ts';
import {
  type Entry,
  formatFileDigest,
  isAtOrBelow,
  isBytecode,
  listAllAncestors,
  listAncestors,
} from '../project/listing.ts';
import type { Writer } from '../project/writers.ts';
import { isIncluded } from './include-plan.ts';
import { findOpenNames, parseWriters } from './open-files.ts';
import { readStatus, requestStatus } from './remote-status.ts';
import { formatBatches, type ShellSession } from './shell-session.ts';
import type { Workspace } from './workspace.ts';

/** What a workspace has, keyed by the names relative to the project. */
export interface RemoteListing {
  readonly entries: ReadonlyMap<string, Entry>;
  /** The directories that have contents which are not listed. */
  readonly prunedNames: ReadonlySet<string>;
  /** The files that the workspace's .gitignore files match, and the top of each such directory. */
  readonly ignoredNames: ReadonlySet<string>;
  /** The files that a process has open for writing. */
  readonly openNames: ReadonlySet<string>;
}

/** What a listing must cover, even in an ignored directory. */
export interface ListingScope {
  /** The tops of the local repositories, starting with `.`. Without any, nothing is ignored. */
  readonly repositories: readonly string[];
  /** The directories whose children are needed. */
  readonly parents: ReadonlySet<string>;
  /** The included paths. */
  readonly includedNames: readonly string[];
}

const kindsByType = new Map<string, Entry['kind']>([
  ['f', 'file'],
  ['l', 'link'],
  ['d', 'directory'],
  ['i', 'directory'],
]);

/** The first part of a listing, which is requested before the scope is known. */
export interface ListingStart {
  readonly parents: readonly string[];
  readonly responses: Promise<readonly [status: string[], children: Description]>;
}

interface Description {
  readonly fields: readonly string[];
  readonly writers: readonly Writer[];
}

/**
 * Lets the node begin a listing while the caller lists its own files.
 *
 * @param guess May lack nested repositories and directories, which then take further round trips.
 */
export function startListing(shell: ShellSession, guess: ListingScope): ListingStart {
  const parents = [...guess.parents];
  const commands = [
    'describe_children .',
    ...formatBatches('describe_children', parents.filter(mayEnter)),
  ];
  const responses = Promise.all([
    requestStatus(shell, guess.repositories.slice(0, 1)),
    describe(shell, commands),
  ]);
  // The caller may fail first.
  responses.catch(() => {});
  return { parents, responses };
}

/** Lists a workspace, without entering ignored directories. */
export async function listWorkspace(
  workspace: Workspace,
  scope: ListingScope,
  start = startListing(workspace.shell, scope),
): Promise<RemoteListing> {
  const { shell } = workspace;
  const [status, first] = await start.responses;
  const { names, ignoredNames } = await readStatus(shell, scope.repositories, status);
  const guessed = new Set(start.parents);
  const parents = new Set(
    [...guessed, ...scope.parents, ...listAllAncestors(names)].filter(mayEnter),
  );
  const missed = [...parents].filter((name) => !guessed.has(name));
  const second = await describeMore(shell, first, 'describe_children', missed);

  // git does not list a tree without files, nor the contents of an ignored one that is included.
  const isNeeded = (name: string): boolean =>
    !isAtOrBelow(name, ignoredNames) || isIncluded(scope.includedNames, name);
  const trees = [...parseListing(second.fields).prunedNames].filter(
    (name) => !parents.has(name) && mayEnter(name) && isNeeded(name),
  );
  const { fields, writers } = await describeMore(shell, second, 'describe_descendants', trees);

  const listing = parseListing(fields);
  const openNames = await findOpenNames(workspace, writers, [...listing.entries.keys()]);
  const entries = selectReachable(listing.entries, openNames);
  const entered = new Set([...parents, ...trees]);
  const pruned = [...listing.prunedNames].filter((name) => !entered.has(name) && entries.has(name));
  return { entries, prunedNames: new Set(pruned), ignoredNames, openNames };
}

async function describeMore(
  shell: ShellSession,
  earlier: Description,
  command: string,
  names: readonly string[],
): Promise<Description> {
  if (names.length === 0) return earlier;
  const { fields, writers } = await describe(shell, formatBatches(command, names));
  return { fields: earlier.fields.concat(fields), writers: earlier.writers.concat(writers) };
}

/** Returns whether a directory can have files that are copied. */
function mayEnter(name: string): boolean {
  return !isBytecode(name) && !isForbiddenName(name) && !isTooLong(name);
}

/** Runs commands that describe files. The writers come last, so that none that began earlier is missed. */
async function describe(shell: ShellSession, commands: readonly string[]): Promise<Description> {
  const output = await shell.run([...commands, String.raw`printf '\0'; print_writers`].join('\n'));
  const separator = output.lastIndexOf('');
  return { fields: output.slice(0, separator), writers: parseWriters(output.slice(separator + 1)) };
}

/**
 * Omits what find has reached through a link. A write to a memory map need not change a file's times,
 * so an open file gets a version of its own, and is fetched again once it is closed.
 */
function selectReachable(
  entries: ReadonlyMap<string, Entry>,
  openNames: ReadonlySet<string>,
): Map<string, Entry> {
  const reachable = new Map<string, Entry>();
  const isDirectory = (name: string): boolean => entries.get(name)?.kind === 'directory';
  for (const [name, entry] of entries) {
    if (!listAncestors(name).every(isDirectory)) continue;
    reachable.set(
      name,
      openNames.has(name) ? { ...entry, version: `${entry.version} open` } : entry,
    );
  }
  return reachable;
}

/** Parses the output of `describe`. */
export function parseListing(
  fields: readonly string[],
): Pick<RemoteListing, 'entries' | 'prunedNames'> {
  const entries = new Map<string, Entry>();
  const prunedNames = new Set<string>();
  for (let at = 0; at + 3 <= fields.length; at += 3) {
    const [type, version, name] = [fields[at]!, fields[at + 1]!, fields[at + 2]!.slice(2)];
    // A name that is not UTF-8 has been decoded lossily, so no command could refer to it.
    const kind = name.includes('\ufffd') ? 'other' : (kindsByType.get(type) ?? 'other');
    const size = kind === 'file' ? Number.parseInt(version, 10) || 0 : 0;
    entries.set(name, { name, kind, size, version });
    if (type === 'i') prunedNames.add(name);
  }
  return { entries, prunedNames };
}

/** Returns what `describe` prints for an entry that is readable. */
export function formatEntry({ kind, version, name }: Entry): string {
  return `${kind[0]}\0${version}\0./${name}\0`;
}

/** Returns the parts of a regular file's version. */
export function parseFileVersion({ version }: Entry): { mtime: string; mode: number } {
  const [, mtime = '', , mode = ''] = version.split(' ');
  return { mtime, mode: Number.parseInt(mode, 8) };
}

/** Returns the names of those files that have changed since they were listed, or are open for writing. */
export async function listChangingFiles(
  workspace: Workspace,
  files: readonly Entry[],
): Promise<string[]> {
  const names = files.map(({ name }) => name);
  const commands = formatBatches('describe', names, '-maxdepth 0');
  const { fields, writers } = await describe(workspace.shell, commands);
  const { entries } = parseListing(fields);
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
      if (hash === undefined) return [];
      return [[file.name, formatFileDigest(Buffer.from(hash, 'hex'), parseFileVersion(file).mode)]];
    }),
  );
}
