/** Finds the local files from which rsync can build a download, so that only differences are sent. */
import { constants, copyFileSync, existsSync, mkdirSync, renameSync, statfsSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { orUndefined } from '../../core/result.ts';
import type { Base } from '../files/base.ts';
import { type FileEntry, type Lister, parseFileVersion, sumSizes } from '../files/entry.ts';
import { readLocalEntry } from '../files/listing.ts';
import { listAncestors } from '../files/names.ts';
import { PARTIAL_DIRECTORY_NAME } from '../files/rsync.ts';
import type { Listings } from './install-plan.ts';
import type { Staging } from './staging.ts';

/** What a source knows about the origin of its results. */
export interface Origins {
  /** The program whose format the versions have. */
  readonly lister: Lister;
  /** Returns the path of a local file that the node was given under this name, if it is unchanged. */
  readonly findOriginal?: (name: string) => string | undefined;
}

/** The size of the smallest file that is worth a local copy, or any search for one. */
export const BASIS_BYTES_MIN = 256 * 1024;

/**
 * Fills the staging directory's basis, and returns the directories that have one. The node learns
 * checksums of them, so they must lead only to contents that it has had.
 */
export function prepareBases(
  staging: Staging,
  { base, local }: Listings,
  files: readonly FileEntry[],
  { lister, findOriginal }: Origins,
): string[] {
  const large = files.filter(({ size }) => size >= BASIS_BYTES_MIN);
  // A copy takes as much space as its result, which must still fit.
  const { bsize, bavail } = statfsSync(staging.path);
  const hasRoom = bavail * bsize > 2 * sumSizes(files);
  const added = hasRoom ? large.filter(({ name }) => !local.entries.has(name)) : [];
  const findRenamed = createRenameFinder(
    staging.target,
    base,
    added.length > 0 ? lister : undefined,
  );
  for (const { name } of large) adoptPartialFile(staging.basis, name);
  for (const file of added.filter(({ name }) => !existsSync(`${staging.basis}/${name}`))) {
    const original = findRenamed(file) ?? findOriginal?.(file.name);
    // Without a basis, the file is only sent whole.
    if (original) orUndefined(() => copyTo(`${staging.basis}/${file.name}`, original));
  }

  const isLink = (name: string): boolean => local.entries.get(name)?.kind === 'link';
  const leadsThroughLink = files.some(({ name }) => listAncestors(name).some(isLink));
  const usesTarget = !leadsThroughLink && files.some(({ name }) => local.entries.has(name));
  return [
    ...(existsSync(staging.basis) ? [staging.basis] : []),
    ...(usesTarget ? [staging.target] : []),
  ];
}

function adoptPartialFile(basis: string, name: string): void {
  const partial = `${basis}/${dirname(name)}/${PARTIAL_DIRECTORY_NAME}/${basename(name)}`;
  if (existsSync(partial)) renameSync(partial, `${basis}/${name}`);
}

/** Returns a search for the unchanged local file that a result was renamed from, which keeps its time. */
function createRenameFinder(
  target: string,
  base: Base,
  lister: Lister | undefined,
): (file: FileEntry) => string | undefined {
  if (lister === undefined) return () => undefined;
  const namesByTime = Map.groupBy(
    base.common.keys(),
    (name) => parseFileVersion(lister, base.common.get(name)!.remoteVersion ?? '').mtimeMs,
  );
  return ({ size, mtimeMs }) => {
    const name = namesByTime.get(mtimeMs)?.find((each) => {
      const entry = readLocalEntry(target, each);
      return entry?.size === size && entry.version === base.common.get(each)!.localVersion;
    });
    return name && `${target}/${name}`;
  };
}

function copyTo(path: string, original: string): void {
  mkdirSync(dirname(path), { recursive: true });
  copyFileSync(original, path, constants.COPYFILE_FICLONE);
}
