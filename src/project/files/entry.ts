/** Describes one file, on either side of a copy. This file touches no filesystem. */
import * as v from 'valibot';
import type { Infer } from '../../core/schema.ts';

/** A file of any type. */
export type Entry = FileEntry | DirectoryEntry | LinkEntry | OtherEntry;

/** What records and messages keep of an entry. `parseEntry` derives the rest. */
export type StoredEntry = Infer<typeof storedEntrySchema>;

/** The program that has listed an entry: Node.js, or find in a workspace. */
export type Lister = 'node' | 'find';

interface EntryBase {
  /** The path, relative to the root of the tree. */
  readonly name: string;
  /** The size in bytes, which is 0 except for a regular file. */
  readonly size: number;
  /** A string that changes whenever the contents do. It is only compared. */
  readonly version: string;
}

/** A regular file. */
export interface FileEntry extends EntryBase, FileAttributes {
  readonly kind: 'file';
}

/** A directory. Its version is always empty. */
export interface DirectoryEntry extends EntryBase {
  readonly kind: 'directory';
  /** The modification time, as in `FileEntry`. A stored entry has lost it. */
  readonly mtimeMs?: number | undefined;
  readonly exactMtime?: string;
}

/** A symbolic link. */
export interface LinkEntry extends EntryBase {
  readonly kind: 'link';
  readonly text: string;
}

/** Anything that cannot be copied. */
export interface OtherEntry extends EntryBase {
  readonly kind: 'other';
  /** Whether it is a device, a socket or a pipe, rather than unreadable or not named in UTF-8. */
  readonly isSpecial: boolean;
}

interface FileAttributes {
  readonly mtimeMs: number;
  readonly ctimeMs: number;
  /** The modification time in seconds, with all its digits. Only find reports this and the mode. */
  readonly exactMtime?: string;
  readonly mode?: number;
}

/** The schema of `StoredEntry`. */
export const storedEntrySchema = v.object({
  name: v.pipe(v.string(), v.maxLength(1 << 16)),
  kind: v.picklist(['file', 'directory', 'link', 'other']),
  size: v.number(),
  version: v.string(),
});

/** The most that any filesystem rounds a timestamp by. */
const TIME_RESOLUTION_MS_MAX = 2000;

/** Returns the entry of a directory. */
export function createDirectoryEntry(name: string, mtimeMs?: number): DirectoryEntry {
  return { name, kind: 'directory', size: 0, version: '', mtimeMs };
}

/** Returns the entry of a symbolic link. */
export function createLinkEntry(name: string, text: string): LinkEntry {
  return { name, kind: 'link', size: 0, version: text, text };
}

/** Returns the entry of something that cannot be read. It equals no other. */
export function createUnreadableEntry(name: string): OtherEntry {
  return { name, kind: 'other', size: 0, version: '', isSpecial: false };
}

/** Returns what is kept of an entry. */
export function toStoredEntry({ name, kind, size, version }: Entry): StoredEntry {
  return { name, kind, size, version };
}

/** Returns the entry that `toStoredEntry` has kept, or that a node has reported. */
export function parseEntry(lister: Lister, { name, kind, size, version }: StoredEntry): Entry {
  switch (kind) {
    case 'file':
      return { name, kind, size, version, ...parseFileVersion(lister, version) };
    case 'link':
      return createLinkEntry(name, version);
    case 'directory':
      return createDirectoryEntry(name);
    case 'other':
      return { name, kind, size, version, isSpecial: /^[bcps] /.test(version) };
  }
}

/**
 * Parses the version of a regular file, which is `SIZE MTIME CTIME`, and from find also `MODE`. An
 * invalid time, which only a malicious node sends, becomes 0.
 */
export function parseFileVersion(lister: Lister, version: string): FileAttributes {
  const [, mtime = '', ctime = '', mode = ''] = version.split(' ');
  const [mtimeMs, ctimeMs] = [parseTimeMs(lister, mtime), parseTimeMs(lister, ctime)];
  if (lister === 'node') return { mtimeMs, ctimeMs };
  return { mtimeMs, ctimeMs, exactMtime: mtime, mode: Number.parseInt(mode, 8) };
}

/** Parses a time as a lister prints it. */
export function parseTimeMs(lister: Lister, text: string): number {
  const timeMs = lister === 'find' ? Number(text) * 1000 : Number(text);
  return Math.abs(timeMs) < Number.MAX_SAFE_INTEGER / 1000 ? timeMs : 0;
}

/**
 * Returns the version to record for a local entry. If another edit could follow without changing it,
 * it gets a suffix, and so differs from every later listing.
 */
export function getStableVersion(entry: Entry): string {
  if (entry.kind !== 'file') return entry.version;
  const { ctimeMs, version } = entry;
  const isAmbiguous = ctimeMs % 1000 === 0 && Date.now() - ctimeMs < TIME_RESOLUTION_MS_MAX;
  return isAmbiguous ? `${version} ambiguous` : version;
}

/** Returns the total size in bytes. */
export function sumSizes(entries: readonly Entry[]): number {
  return entries.reduce((sum, { size }) => sum + size, 0);
}
