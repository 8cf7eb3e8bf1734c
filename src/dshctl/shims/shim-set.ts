/** Installs and uninstalls a set of shims, without touching any file that dshctl did not create. */
import { createHash } from 'node:crypto';
import { lstatSync, readFileSync, readlinkSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { openOwnDirectory, ownPaths } from '../../system/private-directory.ts';
import { ownPrefix, ownRoot } from '../up/installation.ts';
import {
  fileError,
  isAbsent,
  listMissingDirectories,
  makeDirectories,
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

/** A symbolic link or a file to create. If the user has changed an editable file, that version stays. */
export type Entry =
  | { readonly path: string; readonly target: string }
  | {
      readonly path: string;
      readonly text: string;
      readonly mode: number;
      readonly isEditable?: boolean;
    };

/**
 * Makes `entries` the contents of a set of shims, and removes its earlier entries. Throws an Error
 * of one line if a foreign file is in the way or a write fails, and then leaves no new files.
 */
export function installShims(location: ShimLocation, entries: readonly Entry[]): void {
  const previous = findManifest(location);
  const owned = listIntactEntries(previous);
  const wanted = selectWritable(entries, owned);
  openOwnDirectory(ownPaths.shims(), { create: true });
  const newDirectories = listMissingDirectories(location.directory);
  const newEntries = wanted.filter(({ path }) => readFingerprint(path) === undefined);
  const manifest = {
    ...location,
    entries: wanted.map((entry) => ({ path: entry.path, fingerprint: fingerprintOf(entry) })),
    createdDirectories: [...new Set([...newDirectories, ...(previous?.createdDirectories ?? [])])],
  };
  try {
    makeDirectories(location.directory);
    // Record both versions first, so that an interrupted run leaves nothing that looks foreign.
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

/** Returns the location for `--dir`, or the default one. */
export function locateShims(kind: ShimKind, directory?: string): ShimLocation {
  return { kind, directory: resolve(directory ?? `${ownPaths.shims()}/${kind}`) };
}

/** Returns the path of an installed file. Unlike the path of this version, it survives upgrades. */
export function stablePath(file: string): string {
  return `${ownPrefix() === '' ? ownRoot() : `${ownPrefix()}/lib/dsh`}/${file}`;
}

function listIntactEntries(manifest: Manifest | undefined): Manifest['entries'] {
  return (
    manifest?.entries.filter(({ path, fingerprint }) => readFingerprint(path) === fingerprint) ?? []
  );
}

/** Omits the editable files that the user has changed. Throws if any other foreign file is in the way. */
function selectWritable(entries: readonly Entry[], owned: Manifest['entries']): readonly Entry[] {
  const foreign = entries.filter((entry) => isForeign(entry, owned));
  const conflict = foreign.find((entry) => !('isEditable' in entry && entry.isEditable));
  if (!conflict) return entries.filter((entry) => !foreign.includes(entry));
  throw new Error(
    `${conflict.path} was not created by dshctl shims, or was modified; move it away`,
  );
}

/** A file that is exactly what would be created is adopted, so that a lost manifest does no harm. */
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

/** Returns undefined if nothing exists at the path. */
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
