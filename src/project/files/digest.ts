/** Identifies the contents of files, on both sides of a copy. */
import { createHash } from 'node:crypto';
import { constants, fstatSync, readSync } from 'node:fs';
import { orUndefined } from '../../core/result.ts';
import { openFile } from '../../os/open-file.ts';
import { ignoreMissing } from '../../os/system-error.ts';
import type { Entry } from './entry.ts';
import { readEntry } from './listing.ts';

const EXECUTABLE_SUFFIX = ' executable';

const chunk = Buffer.alloc(1 << 20);

/** Returns a text that is equal for files with equal contents. As in git, being executable counts too. */
export function readDigest(root: string, entry: Entry): string {
  if (entry.kind !== 'file') return formatNonFileDigest(entry.kind, entry.version);
  const hash = createHash('sha256');
  using file = openFile(`${root}/${entry.name}`);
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

/** Returns a short hash of a JSON value, for use in file names. */
export function hashValue(value: unknown): string {
  return createHash('sha256').update(JSON.stringify(value)).digest('hex').slice(0, 12);
}
