/** Lists and hashes the files in a workspace. Nothing that the node reports is trusted. */
import { isWithin } from '../core/text/path.ts';
import { isForbiddenName } from '../project/install-plan.ts';
import {
  type Entry,
  formatFileDigest,
  joinName,
  listAncestors,
  trimSlash,
} from '../project/listing.ts';
import { formatBatches, formatCommand, type ShellSession } from './shell-session.ts';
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
  /** The tops of the local repositories, of which `.` is the project's. Without any, nothing is ignored. */
  readonly repositories: readonly string[];
  /** The directories whose children are needed. */
  readonly parents: ReadonlySet<string>;
  /** The names of `--include`. */
  readonly includedNames: readonly string[];
}

const kindsByType = new Map<string, Entry['kind']>([
  ['f', 'file'],
  ['l', 'link'],
  ['d', 'directory'],
  ['i', 'directory'],
]);

/** Lists a workspace, without entering ignored directories. Usually takes two round trips. */
export async function listWorkspace(
  { shell, root }: Workspace,
  scope: ListingScope,
): Promise<RemoteListing> {
  const { names, ignoredNames } = await readStatus(shell, scope.repositories);
  const parents = new Set([...scope.parents, ...names.flatMap(listAncestors)]);
  const children = [
    'describe_children .',
    ...formatBatches('describe_children', [...parents].filter(mayEnter)),
  ];
  const first = await describe(shell, children);

  // git does not list a tree without files, nor the contents of an ignored one that is included.
  const isNeeded = (name: string): boolean =>
    !isAtOrBelow(name, ignoredNames) || scope.includedNames.some((each) => covers(each, name));
  const trees = [...parseListing(first.fields).prunedNames].filter(
    (name) => !parents.has(name) && mayEnter(name) && isNeeded(name),
  );
  const second =
    trees.length > 0
      ? await describe(shell, formatBatches('describe_descendants', trees))
      : undefined;

  const { entries, prunedNames } = parseListing([...first.fields, ...(second?.fields ?? [])]);
  const entered = new Set([...[...parents].filter(mayEnter), ...trees]);
  const openPaths = (second ?? first).openPaths.filter((path) => isWithin(path, root));
  const openNames = new Set(openPaths.map((path) => path.slice(root.length + 1)));
  const reachable = selectReachable(entries, openNames);
  return {
    entries: reachable,
    prunedNames: new Set(
      [...prunedNames].filter((name) => !entered.has(name) && reachable.has(name)),
    ),
    ignoredNames,
    openNames,
  };
}

/** Asks git about each repository. The node's copies have no `.git`, so an outer one does not stop at them. */
async function readStatus(
  shell: ShellSession,
  tops: readonly string[],
): Promise<{ names: string[]; ignoredNames: Set<string> }> {
  const names: string[] = [];
  const ignoredNames = new Set<string>();
  const repositories = new Set(tops);
  for (let pending = tops; pending.length > 0; ) {
    const lines = await shell.run(
      pending.map((top) => formatCommand('print_status', `./${top}`)).join('\n'),
    );
    const own = parseStatus(lines, repositories);
    for (const { name, isIgnored } of own) {
      names.push(name);
      if (isIgnored) ignoredNames.add(name);
    }
    // git does stop at a repository that a command has created.
    pending = own.filter((each) => each.isDirectory && !each.isIgnored).map(({ name }) => name);
    for (const top of pending) repositories.add(top);
  }
  return { names, ignoredNames };
}

/** Omits what belongs to another repository, or leads to one. */
function parseStatus(lines: readonly string[], repositories: ReadonlySet<string>) {
  const leading = new Set([...repositories].flatMap((top) => [...listAncestors(top), top]));
  let top = '.';
  return lines.flatMap((line) => {
    const [code, path] = [line.slice(0, 2), line.slice(3)];
    if (code === '##') top = path.slice('./'.length);
    const name = joinName(top, trimSlash(path));
    const owner = listAncestors(name).findLast((each) => repositories.has(each)) ?? '.';
    if (code === '##' || owner !== top || leading.has(name)) return [];
    return { name, isIgnored: code === '!!', isDirectory: path.endsWith('/') };
  });
}

function mayEnter(name: string): boolean {
  return !isBytecode(name) && !isForbiddenName(name);
}

/** Returns whether a name is in Python's cache. Both sides generate that, so it would always conflict. */
export function isBytecode(name: string): boolean {
  return /(?:^|\/)__pycache__(?:\/|$)/.test(name);
}

/** The open files come last, so that they include any that was opened before it was listed. */
async function describe(shell: ShellSession, commands: readonly string[]) {
  const output = await shell.run(
    [...commands, String.raw`printf '\0'; print_open_files`].join('\n'),
  );
  const separator = output.lastIndexOf('');
  return { fields: output.slice(0, separator), openPaths: output.slice(separator + 1) };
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

/** Returns whether `name` is `top` or lies below it. `.` covers every name. */
export function covers(top: string, name: string): boolean {
  return top === '.' || isWithin(name, top);
}

/** Returns whether a name or one of its ancestors is among `tops`. */
export function isAtOrBelow(name: string, tops: ReadonlySet<string>): boolean {
  return tops.has(name) || listAncestors(name).some((each) => tops.has(each));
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
