/**
 * Installs and uninstalls a set of shims (the shims of one kind in one directory), without touching
 * any file that dshctl did not create.
 */
import { createHash } from 'node:crypto';
import { lstatSync, readFileSync, readlinkSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { verifyPrivateDirectory, privatePaths } from '../../system/private-directory.ts';
import { installationPrefix, installationRoot } from '../../system/installation.ts';
import {
  fileError,
  isAbsent,
  listMissingDirectories,
  createDirectories,
  removeFile,
  removeIfEmpty,
  replaceFile,
  replaceLink,
} from './files.ts';
import type { ShimKind } from './kinds.ts';
import {
  deleteManifest,
  findManifest,
  type Manifest,
  type ShimLocation,
  writeManifest,
} from './manifest.ts';

/**
 * A symbolic link or a file to create. If a file has `isEditable` set, the user may edit it, and
 * dshctl then keeps the edited version.
 */
export type Entry =
  | { readonly path: string; readonly target: string }
  | {
      readonly path: string;
      readonly text: string;
      readonly mode: number;
      readonly isEditable?: boolean;
    };

/**
 * Installs `entries` as a set of shims, and removes the set's previous entries that are not among
 * them.
 *
 * @throws If a foreign file (one that dshctl did not create, or that the user has modified) is in
 *   the way, or if a write fails. No new files are left behind.
 */
export function installShims(location: ShimLocation, entries: readonly Entry[]): void {
  const previous = findManifest(location);
  const owned = listIntactEntries(previous);
  const wanted = selectEntriesToWrite(entries, owned);
  verifyPrivateDirectory(privatePaths.shims(), { create: true });
  const newDirectories = listMissingDirectories(location.directory);
  const newEntries = wanted.filter(({ path }) => readFingerprint(path) === undefined);
  const manifest = {
    ...location,
    entries: wanted.map((entry) => ({ path: entry.path, fingerprint: fingerprintOf(entry) })),
    createdDirectories: [...new Set([...newDirectories, ...(previous?.createdDirectories ?? [])])],
  };
  try {
    createDirectories(location.directory);
    // Record the old and the new entries before writing any. If dshctl is interrupted, its next run
    // then does not mistake them for foreign files.
    writeManifest({ ...manifest, entries: [...owned, ...manifest.entries] });
    for (const entry of wanted) writeEntry(entry);
  } catch (error) {
    for (const entry of newEntries)
      if (readFingerprint(entry.path) === fingerprintOf(entry)) removeFile(entry.path);
    for (const directory of newDirectories) removeIfEmpty(directory);
    if (!previous) deleteManifest(manifest);
    throw error;
  }
  for (const { path } of owned) if (!wanted.some((entry) => entry.path === path)) removeFile(path);
  writeManifest(manifest);
}

/** Removes a set of shims. Returns the paths that it kept because the user has modified them. */
export function uninstallShims(manifest: Manifest): readonly string[] {
  for (const { path } of listIntactEntries(manifest)) removeFile(path);
  for (const directory of manifest.createdDirectories) removeIfEmpty(directory);
  deleteManifest(manifest);
  return manifest.entries.map(({ path }) => path).filter((path) => readFingerprint(path));
}

/** Returns the names of the commands that a set of shims currently provides. */
export function listCommands(manifest: Manifest | undefined): readonly string[] {
  return listIntactEntries(manifest)
    .filter(({ path }) => dirname(path) === manifest?.directory)
    .map(({ path }) => basename(path));
}

/** Returns the location that `--dir` selects, or the default location for the kind. */
export function resolveShimLocation(kind: ShimKind, directory?: string): ShimLocation {
  return { kind, directory: resolve(directory ?? `${privatePaths.shims()}/${kind}`) };
}

/**
 * Returns the path of a file in the dsh installation. The path goes through PREFIX/lib/dsh rather
 * than the directory of this version, so it remains valid after an upgrade.
 */
export function stablePath(file: string): string {
  return `${installationPrefix() === '' ? installationRoot() : `${installationPrefix()}/lib/dsh`}/${file}`;
}

/** Returns the entries that still exist and that the user has not modified. */
function listIntactEntries(manifest: Manifest | undefined): Manifest['entries'] {
  return (
    manifest?.entries.filter(({ path, fingerprint }) => readFingerprint(path) === fingerprint) ?? []
  );
}

/**
 * Returns `entries` without the editable files that the user has changed. Throws if any other
 * foreign file (see `installShims`) is in the way.
 */
function selectEntriesToWrite(
  entries: readonly Entry[],
  owned: Manifest['entries'],
): readonly Entry[] {
  const foreign = entries.filter((entry) => isForeign(entry, owned));
  const conflict = foreign.find((entry) => !('isEditable' in entry && entry.isEditable));
  if (!conflict) return entries.filter((entry) => !foreign.includes(entry));
  throw new Error(
    `${conflict.path} was not created by dshctl shims, or was modified; move it away`,
  );
}

/**
 * Returns whether a file that dshctl does not own is at the entry's path. A file that is identical
 * to the entry counts as owned, so that a lost manifest does no harm.
 */
function isForeign(entry: Entry, owned: Manifest['entries']): boolean {
  const actual = readFingerprint(entry.path);
  const isOwned = owned.some(({ path }) => path === entry.path);
  return actual !== undefined && actual !== fingerprintOf(entry) && !isOwned;
}

function writeEntry(entry: Entry): void {
  if ('target' in entry) replaceLink(entry.path, entry.target);
  else replaceFile(entry.path, entry.text, entry.mode);
}

function fingerprintOf(entry: Entry): string {
  return 'target' in entry ? `link:${entry.target}` : hash(entry.text);
}

/** Returns the fingerprint of a file or link, or undefined if nothing exists at the path. */
function readFingerprint(path: string): string | undefined {
  try {
    const stats = lstatSync(path);
    if (stats.isSymbolicLink()) return `link:${readlinkSync(path)}`;
    return stats.isFile() ? hash(readFileSync(path)) : 'other';
  } catch (error) {
    if (isAbsent(error)) return undefined;
    throw fileError('read', path, error);
  }
}

function hash(contents: string | Buffer): string {
  return `sha256:${createHash('sha256').update(contents).digest('hex')}`;
}
