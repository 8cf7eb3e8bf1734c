/** Lists and hashes the files in a workspace. Nothing that the node reports is trusted. */
import { join } from 'node:path';
import { isWithin } from '../core/text/path.ts';
import { type Entry, formatFileDigest, listAncestors } from '../project/listing.ts';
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
  /** Without a repository, nothing is ignored. */
  readonly hasRepository: boolean;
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

/** Lists a workspace, without entering ignored directories. Takes two round trips. */
export async function listWorkspace(
  { shell, root }: Workspace,
  scope: ListingScope,
): Promise<RemoteListing> {
  const ignored = scope.hasRepository ? await listIgnored(shell, '.') : [];
  const directories = ignored.filter((name) => name.endsWith('/')).map(trimSlash);
  const describe = formatCommand('describe_tree', ...buildPruneTest(directories, scope));
  const fields = await shell.run(`print_open_files; printf '\\0'; ${describe}`);

  const separator = fields.indexOf('');
  const openPaths = fields.slice(0, separator).filter((path) => isWithin(path, root));
  return {
    ...parseListing(fields.slice(separator + 1)),
    ignoredNames: new Set(ignored.map(trimSlash)),
    openNames: new Set(openPaths.map((path) => path.slice(root.length + 1))),
  };
}

/** A directory ends with a slash. git does not enter a repository that a command has created. */
async function listIgnored(shell: ShellSession, top: string): Promise<string[]> {
  const lines = await shell.run(formatCommand('print_status', `./${top}`));
  const toName = (line: string): string => join(top, line.slice('!! '.length));
  const ignored = lines.filter((line) => line.startsWith('!! ')).map(toName);
  const repositories = lines.filter((line) => line.startsWith('?? ') && line.endsWith('/'));
  const nested: string[][] = [];
  for (const name of repositories.map(toName)) nested.push(await listIgnored(shell, name));
  return [...ignored, ...nested.flat()];
}

/** Returns the arguments of find that select the directories whose contents are not needed. */
function buildPruneTest(ignored: readonly string[], scope: ListingScope): string[] {
  const { parents, includedNames } = scope;
  const isIncluded = (name: string): boolean => includedNames.some((each) => covers(each, name));
  const tops = new Set(ignored.filter((name) => !isIncluded(name)));
  const entered = [...parents].filter((name) => isAtOrBelow(name, tops));

  const matchAny = (patterns: readonly string[]): string[] =>
    patterns.flatMap((pattern) => ['-o', '-path', pattern]);
  const unneeded = [...tops].map((name) => toPattern(name) + (parents.has(name) ? '/*' : ''));
  const needed = [
    ...entered.map(toPattern),
    ...includedNames.flatMap((name) => [toPattern(name), `${toPattern(name)}/*`]),
  ];
  return [
    '-name',
    '.git',
    '-o',
    '-name',
    '__pycache__',
    '-o',
    '(',
    '-false',
    ...matchAny(unneeded),
    ')',
    '!',
    '(',
    '-false',
    ...matchAny(needed),
    ')',
  ];
}

function toPattern(name: string): string {
  return `./${name.replaceAll(/[\\*?[]/g, '\\$&')}`;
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

function trimSlash(name: string): string {
  return name.replace(/\/$/, '');
}
