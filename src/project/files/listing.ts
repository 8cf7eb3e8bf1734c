/** Lists and identifies files, on both sides of a copy. */
import { createHash } from 'node:crypto';
import {
  constants,
  fstatSync,
  lstatSync,
  readdirSync,
  readlinkSync,
  readSync,
  realpathSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import * as v from 'valibot';
import { orUndefined } from '../../core/result.ts';
import type { Infer } from '../../core/schema.ts';
import { openFile } from '../../os/streams/descriptor.ts';
import { ignoreMissing } from '../../os/system-error.ts';

/** A file, named relative to the root of its tree. */
export type Entry = Infer<typeof entrySchema>;

/** The schema of `Entry`. */
export const entrySchema = v.object({
  name: v.pipe(v.string(), v.maxLength(1 << 16)),
  /**
   * The file type. `other` covers devices, sockets, pipes, unreadable directories and names that
   * are not UTF-8.
   */
  kind: v.picklist(['file', 'directory', 'link', 'other']),
  size: v.number(),
  /** A string that changes whenever the file does. For a symbolic link, this is its text. */
  version: v.string(),
});

/** The most that any filesystem rounds a timestamp by. */
const TIME_RESOLUTION_MS_MAX = 2000;

/**
 * The limit on the total length of the names in `listAllAncestors`. It suffices for about half a
 * million directories.
 */
const ANCESTOR_CHARACTERS_MAX = 32 << 20;
const EXECUTABLE_SUFFIX = ' executable';

const chunk = Buffer.alloc(1 << 20);

/** Returns `name` and everything below it, except the contents of `.git` and what matches `skipped`. */
export function listTree(root: string, name: string, skipped?: RegExp): Entry[] {
  const entry = skipped?.test(name) ? undefined : readEntry(root, name);
  if (!entry) return [];
  if (entry.kind !== 'directory' || basename(name) === '.git') return [entry];

  try {
    const children = orUndefined(() => readdirSync(`${root}/${name}`), ignoreMissing) ?? [];
    return [entry, ...children.flatMap((child) => listTree(root, join(name, child), skipped))];
  } catch {
    return [{ ...entry, kind: 'other' }];
  }
}

/** Describes a file without following a final link. Returns undefined if it does not exist. */
export function readEntry(root: string, name: string): Entry | undefined {
  const path = `${root}/${name}`;
  const stats = lstatSync(path, { throwIfNoEntry: false });
  // A name that is not UTF-8 has been decoded lossily, so its file only seems to be missing.
  if (!stats && !name.includes('\ufffd')) return undefined;
  if (stats?.isSymbolicLink()) return { name, kind: 'link', size: 0, version: readlinkSync(path) };
  if (!stats?.isFile()) {
    return { name, kind: stats?.isDirectory() ? 'directory' : 'other', size: 0, version: '' };
  }
  const { size, mtimeMs, ctimeMs } = stats;
  // A template would keep its parts, which take several times as much memory.
  return { name, kind: 'file', size, version: [size, mtimeMs, ctimeMs].join(' ') };
}

/** Describes a file without following any link. Returns undefined if no directories lead to it. */
export function readReachableEntry(root: string, name: string): Entry | undefined {
  const isDirectory = (each: string): boolean => readEntry(root, each)?.kind === 'directory';
  return listAncestors(name).every(isDirectory) ? readEntry(root, name) : undefined;
}

/** Returns the times in the version of a regular file that `readEntry` has described. */
export function parseTimes({ version }: Entry): {
  mtimeMs: number;
  ctimeMs: number;
} {
  const [, mtimeMs = NaN, ctimeMs = NaN] = version.split(' ').map(Number);
  return { mtimeMs, ctimeMs };
}

/**
 * Returns the version to record for a local entry. If another edit could follow without changing it,
 * it gets a suffix, and so differs from every later listing.
 */
export function getStableVersion(entry: Entry): string {
  const { kind, version } = entry;
  if (kind !== 'file') return version;
  const { ctimeMs } = parseTimes(entry);
  const isAmbiguous = ctimeMs % 1000 === 0 && Date.now() - ctimeMs < TIME_RESOLUTION_MS_MAX;
  return isAmbiguous ? `${version} ambiguous` : version;
}

/** Returns a text that is equal for files with equal contents. As in git, being executable counts too. */
export function readDigest(root: string, { name, kind, version }: Entry): string {
  if (kind !== 'file') return formatNonFileDigest(kind, version);
  const hash = createHash('sha256');
  using file = openFile(`${root}/${name}`);
  let length = readSync(file.fd, chunk);
  while (length > 0) {
    hash.update(chunk.subarray(0, length));
    length = readSync(file.fd, chunk);
  }
  return formatFileDigest(hash.digest(), fstatSync(file.fd).mode);
}

/** Returns the digest of a regular file, given the SHA-256 of its contents. */
export function formatFileDigest(hash: Buffer, mode: number): string {
  return hash.toString('base64') + (mode & constants.S_IXUSR ? EXECUTABLE_SUFFIX : '');
}

/** Returns whether a digest is that of a regular file. */
export function isFileDigest(digest: string): boolean {
  return !/^(?:directory|link|other) /.test(digest);
}

/** Returns whether two digests are equal, except for being executable. */
export function hasSameContents(one: string, other: string): boolean {
  return one.replace(EXECUTABLE_SUFFIX, '') === other.replace(EXECUTABLE_SUFFIX, '');
}

/** Returns the digests of the regular files among `names`, as pairs. Throws if one is unreadable. */
export function readDigests(root: string, names: readonly string[]): [string, string][] {
  return names.flatMap((name) => {
    const entry = readEntry(root, name);
    if (entry?.kind !== 'file') return [];
    const digest = orUndefined(() => readDigest(root, entry), ignoreMissing);
    return digest === undefined ? [] : [[name, digest]];
  });
}

/** Returns the digest of anything but a regular file. `linkText` is empty except for a link. */
export function formatNonFileDigest(
  kind: Exclude<Entry['kind'], 'file'>,
  linkText: string,
): string {
  return `${kind} ${linkText}`;
}

/** The digest of every directory. */
export const DIRECTORY_DIGEST = formatNonFileDigest('directory', '');

/** Returns whether a name is in Python's cache, which each side generates for itself. */
export function isBytecode(name: string): boolean {
  return /(?:^|\/)__pycache__(?:\/|$)/.test(name);
}

/** Returns the directories that lead to a relative name: `a` and `a/b` for `a/b/c`. */
export function listAncestors(name: string): string[] {
  const ancestors: string[] = [];
  for (let end = name.indexOf('/'); end >= 0; end = name.indexOf('/', end + 1)) {
    ancestors.push(name.slice(0, end));
  }
  return ancestors;
}

/** Returns whether a name or one of its ancestors is among `tops`. */
export function isAtOrBelow(name: string, tops: ReadonlySet<string>): boolean {
  return tops.has(name) || listAncestors(name).some((each) => tops.has(each));
}

/**
 * Returns the directories that lead to any of the names.
 *
 * @throws If they would take too much memory, as a few very deep names from a node can.
 */
export function listAllAncestors(names: Iterable<string>): Set<string> {
  const ancestors = new Set<string>();
  let characterCount = 0;
  for (const name of names) {
    for (let end = name.lastIndexOf('/'); end > 0; end = name.lastIndexOf('/', end - 1)) {
      if (ancestors.has(name.slice(0, end))) break;
      ancestors.add(name.slice(0, end));
      characterCount += end;
    }
    if (characterCount > ANCESTOR_CHARACTERS_MAX) {
      throw new Error('there are too many directories to copy; make git ignore some');
    }
  }
  return ancestors;
}

/** Joins two normalized names. It is many times faster than `join`, which also normalizes them. */
export function joinName(directory: string, name: string): string {
  return directory === '.' ? name : `${directory}/${name}`;
}

/** Removes the slash with which a name may mark a directory. */
export function trimSlash(name: string): string {
  return name.endsWith('/') ? name.slice(0, -1) : name;
}

/** Returns the entries for each directory that has any. The top is `.`. */
export function groupByParent<Each extends Pick<Entry, 'name'>>(
  entries: Iterable<Each>,
): Map<string, Each[]> {
  return Map.groupBy(entries, ({ name }) => dirname(name));
}

/** Returns those of the names that are in the same directory as one of the `others`. */
export function selectNeighbors(names: readonly string[], others: readonly string[]): string[] {
  const directories = new Set(others.map(dirname));
  return names.filter((name) => directories.has(dirname(name)));
}

/** Returns the total size in bytes. */
export function sumSizes(entries: readonly Entry[]): number {
  return entries.reduce((sum, { size }) => sum + size, 0);
}

/** Returns a short hash of a JSON value, for use in file names. */
export function hashValue(value: unknown): string {
  return createHash('sha256').update(JSON.stringify(value)).digest('hex').slice(0, 12);
}

/** Resolves the symbolic links in a path. Returns undefined if it does not exist. */
export function findRealPath(path: string): string | undefined {
  return orUndefined(() => realpathSync.native(path));
}
