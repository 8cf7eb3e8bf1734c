/** Parses what the scripts of `packaging/host/workspace.sh` print about a workspace. */
import {
  createDirectoryEntry,
  type Entry,
  type FileEntry,
  parseEntry,
  parseTimeMs,
} from '../../project/files/entry.ts';
import type { Writer } from '../../project/files/writers.ts';
import { decodeField } from './shell-session.ts';

/** A decoded field. Most are regular files, which are parsed once and then kept. */
export type Line = FileEntry | string;

/** What the fields of a script say. */
export interface Description {
  readonly entries: Map<string, Entry>;
  /** The directories that have contents which are not listed. */
  readonly prunedNames: ReadonlySet<string>;
  readonly writers: readonly Writer[];
  /** The probed directories that have a marker. */
  readonly markedNames: readonly string[];
  /** The output of `print_status` for each label. */
  readonly status: ReadonlyMap<string, readonly string[]>;
}

/** The start of each label of `print_status`. */
export const STATUS_PREFIX = 'status';
/** The start of a field of `print_marked`. */
const MARKED_PREFIX = 'marked ./';

const kindsByType = new Map<string, Entry['kind']>([
  ['f', 'file'],
  ['l', 'link'],
  ['d', 'directory'],
  ['i', 'directory'],
]);

/** Decodes a field of `ShellSession.runBinary`. */
export function parseLine(binary: string): Line {
  const field = decodeField(binary);
  const entry = field.startsWith('./') ? parseField(field) : undefined;
  return entry?.kind === 'file' ? entry : field;
}

/** Sorts the fields of a script by their meaning. */
export function parseDescription(lines: readonly Line[]): Description {
  const [entries, prunedNames] = [new Map<string, Entry>(), new Set<string>()];
  const [writers, markedNames]: [Writer[], string[]] = [[], []];
  const status = new Map<string, string[]>();
  for (const line of lines) {
    if (typeof line !== 'string') {
      entries.set(line.name, line);
    } else if (line.startsWith('./')) {
      const entry = parseField(line);
      entries.set(entry.name, entry);
      if (entry.kind === 'directory' && line.includes('//i')) prunedNames.add(entry.name);
    } else if (line.startsWith(MARKED_PREFIX)) {
      markedNames.push(line.slice(MARKED_PREFIX.length));
    } else {
      const [first, rest] = splitAtSpace(line);
      if (first.startsWith(STATUS_PREFIX)) status.getOrInsertComputed(first, () => []).push(rest);
      else writers.push({ link: first, path: rest });
    }
  }
  return { entries, prunedNames, writers, markedNames, status };
}

function parseField(field: string): Entry {
  const end = field.indexOf('//');
  const [name, type, version] = [field.slice(2, end), field.charAt(end + 2), field.slice(end + 3)];
  // A name that is not UTF-8 has been decoded lossily, so no command could refer to it.
  const kind = name.includes('\ufffd') ? 'other' : (kindsByType.get(type) ?? 'other');
  if (kind === 'directory') {
    return { ...createDirectoryEntry(name, parseTimeMs('find', version)), exactMtime: version };
  }
  const size = kind === 'file' ? Number.parseInt(version, 10) || 0 : 0;
  return parseEntry('find', { name, kind, size, version });
}

/** Returns what `describe` prints for an entry that is readable, without a directory's time. */
export function formatEntry({ kind, version, name }: Entry): string {
  return `./${name}//${kind[0]}${version}\0`;
}

/** Splits a field at its first space. */
export function splitAtSpace(field: string): [before: string, after: string] {
  const at = field.indexOf(' ');
  return [field.slice(0, at), field.slice(at + 1)];
}
