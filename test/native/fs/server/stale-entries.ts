/** Compares the simulated kernel's caches with the disk. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import type { CachedInode } from '../../../fixtures/fuse-cache-model.ts';

/** Returns a description of each stale cache entry for a file and its descendants. */
export function findStaleEntries(file: CachedInode | null, path: string): readonly string[] {
  const status = fs.lstatSync(path, { bigint: true, throwIfNoEntry: false });
  if (!file) return status ? [`${path}: new`] : [];
  if (!status) return [`${path}: removed`];

  const staleEntries: string[] = [];
  const expectSame = <T extends string | number | bigint>(
    field: string,
    cached: T | undefined,
    actual: T,
  ): void => {
    if (cached !== undefined && cached !== actual) {
      staleEntries.push(`${path}: ${field} ${cached}, not ${actual}`);
    }
  };

  const { content, listing, entries } = file;
  for (const attributes of [file.attributes, file.prefetchedAttributes]) {
    expectSame('inode', attributes?.inode, status.ino);
    expectSame('size', attributes?.size, Number(status.size));
    expectSame('mode', attributes?.mode, Number(status.mode));
    expectSame('links', attributes?.links, Number(status.nlink));
    expectSame('time', attributes?.mtimeNs, status.mtimeNs);
  }
  if (content) expectSame('content', String(content), fs.readFileSync(path, 'utf8'));
  const isReal = (name: string): boolean => name !== '.' && name !== '..';
  if (listing) {
    expectSame('names', String(listing.filter(isReal).toSorted()), String(fs.readdirSync(path)));
  }

  return [
    ...staleEntries,
    ...[...entries].flatMap(([name, each]) => findStaleEntries(each, join(path, name))),
  ];
}

/** Ignores system errors, because the path of a local change may be missing or be a directory. */
export function ignoreErrors(action: () => void): void {
  try {
    action();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === undefined) throw error;
  }
}
