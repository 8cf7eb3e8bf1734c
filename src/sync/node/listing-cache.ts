/**
 * Caches a workspace's listings, so that a node need not send them again. Both sides keep the last
 * output of each listing, and the node sends the difference. Hashes verify the old copies and the
 * result, so either side's files may be missing, torn or out of date, and need neither locks nor
 * flushes.
 *
 * A request has the hash of the caller's copy, and a script is sent only when it changes. The
 * response (`print_changes` in `packaging/host/workspace.sh`) has the hash of the new output, and
 * its difference from that copy. If the copies differ, as after a kill or with a second caller, the
 * node sends the difference from nothing. If it lacks the script or the space, or if the result has
 * another hash or lacks the final field, the caller runs the script without a cache, which also
 * reports a failure.
 *
 * The size limit of a listing applies both to what arrives and to what the cache makes of it.
 */
import { createHash, hash } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import * as v from 'valibot';
import { orUndefined } from '../../core/result.ts';
import type { Infer } from '../../core/schema.ts';
import { readCache } from '../../os/read-files.ts';
import { removeKnownEntries } from '../../os/write-files.ts';
import { readLocalEntry } from '../../project/files/listing.ts';
import { readListingLimitBytes } from '../../project/copy/size-limit.ts';
import { Recent } from '../state/recent.ts';
import { type Line, parseLine } from './description.ts';
import {
  formatCommand,
  ListingSizeError,
  measureFields,
  type ShellSession,
} from './shell-session.ts';

/** The output of a script, both as the node has sorted it and parsed. */
interface Copy {
  /** Each character is a byte, as names need not be UTF-8. */
  readonly fields: readonly string[];
  /** The result of `parseLine` for each field. */
  readonly lines: readonly Line[];
  readonly hash: string;
  readonly sizeBytes: number;
}

/** The copies that have been parsed, by directory, each with the version of its file. */
const parsedCopies = {
  children: new Recent<readonly [version: string | undefined, Copy]>(),
  descendants: new Recent<readonly [version: string | undefined, Copy]>(),
};

/** The caller's copies of one workspace's listings, for the time of one request. */
export class ListingCache {
  readonly #shell: ShellSession;
  readonly #directory: string;
  readonly #bytesByName = new Map<ListingName, number>();

  constructor(shell: ShellSession, directory: string) {
    this.#shell = shell;
    this.#directory = directory;
  }

  /**
   * Runs a script, and returns its fields in any order, and perhaps without duplicates. The script
   * must change nothing. Its fields must start with a digit, a letter or a dot, so that they differ
   * from added ones, and precede `END`.
   */
  async run(name: ListingName, script: string): Promise<readonly Line[]> {
    const known = this.#readCopy(name);
    const copy = known && (await this.#requestChanges(name, script, known));
    if (!copy) return await this.#requestAll(name, script);
    this.#checkSize(name, copy.sizeBytes);
    if (copy !== known) this.#writeCopy(name, copy);
    return copy.lines;
  }

  /** Returns what `saveExtent` was last given, or an empty extent. */
  readExtent(): ListingExtent {
    return (
      readCache(extentSchema, `${this.#directory}/extent`) ?? { tops: [], parents: [], probed: [] }
    );
  }

  /** Saves a listing's extent, as a guess for the next one. */
  saveExtent(extent: ListingExtent): void {
    this.#write('extent', Buffer.from(JSON.stringify(extent)));
  }

  /** Deletes the copies, so that the next listing is a full one. */
  clear(): void {
    orUndefined(() => removeListings(this.#directory));
  }

  async #requestChanges(name: ListingName, script: string, known: Copy): Promise<Copy | undefined> {
    const scriptHash = hash('sha256', script);
    // A script may name thousands of directories, so the node keeps that too.
    const isSent = this.#read(`${name}.sent`) === scriptHash;
    const args = [name, known.hash, scriptHash, ...(isSent ? [] : [script])];
    const response = await this.#shell.runBinary(formatCommand('print_changes', ...args));
    const copy = reconstruct(known, response);
    if (!copy || !isSent) this.#write(`${name}.sent`, copy ? scriptHash : '');
    return copy;
  }

  /** Runs the script itself, which needs no disk on the node, and reports any failure. */
  async #requestAll(name: ListingName, script: string): Promise<readonly Line[]> {
    const fields = await this.#shell.runBinary(script);
    const sizeBytes = measureFields(fields);
    this.#checkSize(name, sizeBytes);
    if (sizeBytes < CACHED_BYTES_MIN) return fields.map(parseLine);
    const copy = createCopy([...new Set(fields)].sort());
    this.#writeCopy(name, copy);
    return copy.lines;
  }

  /** Throws if the listings are too large. Small differences could otherwise add up to any size. */
  #checkSize(name: ListingName, sizeBytes: number): void {
    this.#bytesByName.set(name, sizeBytes);
    const totalBytes = [...this.#bytesByName.values()].reduce((sum, bytes) => sum + bytes);
    if (totalBytes > readListingLimitBytes()) throw new ListingSizeError();
  }

  #readCopy(name: ListingName): Copy | undefined {
    const version = readLocalEntry(this.#directory, name)?.version;
    if (version === undefined) return undefined;
    const [parsedVersion, parsed] = parsedCopies[name].get(this.#directory) ?? [];
    if (parsedVersion === version) return parsed;
    const copy = createCopy(this.#read(name).split('\0').slice(0, -1));
    parsedCopies[name].set(this.#directory, [version, copy]);
    return copy;
  }

  #writeCopy(name: ListingName, copy: Copy): void {
    this.#write(name, joinFields(copy.fields));
    parsedCopies[name].set(this.#directory, [readLocalEntry(this.#directory, name)?.version, copy]);
  }

  #read(name: string): string {
    return orUndefined(() => readFileSync(`${this.#directory}/${name}`, 'latin1')) ?? '';
  }

  #write(name: string, contents: string | Buffer): void {
    try {
      mkdirSync(this.#directory, { recursive: true, mode: 0o700 });
      writeFileSync(`${this.#directory}/${name}`, contents, 'latin1');
    } catch {
      // If the disk is full, the results need the space.
      this.clear();
    }
  }
}

/** Deletes the directory of a `ListingCache`. */
export function removeListings(directory: string): void {
  removeKnownEntries(directory, /^(?:status|children|descendants|extent)$/);
}

/** The parts of a workspace's listing, each of which has a copy of its own. */
export type ListingName = 'children' | 'descendants';

/**
 * The repositories whose status `children` has, the directories whose children it has, and those in
 * which it has looked for a marker.
 */
export type ListingExtent = Infer<typeof extentSchema>;

const names = v.array(v.string());
const extentSchema = v.object({ tops: names, parents: names, probed: names });

/**
 * The size of the smallest listing to cache, which is about 200 files. Sending fewer takes less
 * time than the processes that compute a difference.
 */
const CACHED_BYTES_MIN = 32_000;

/** The last field of a listing whose script has succeeded. */
const END = '~end';

/** Returns the listing that the output of `print_changes` stands for, or undefined if there is any doubt. */
function reconstruct(
  known: Copy,
  [expectedHash, base, ...changes]: readonly string[],
): Copy | undefined {
  // A listing without `END` has another hash than any copy.
  const copy = applyChanges(base === 'known' ? known : createCopy([]), changes);
  return copy.hash === expectedHash ? copy : undefined;
}

/** Merges a difference into a copy. Only the added fields are parsed. */
function applyChanges(known: Copy, changes: readonly string[]): Copy {
  if (changes.length === 0) return known;
  const removed = new Set(changes.filter((change) => !change.startsWith('\t')));
  const added = changes
    .filter((change) => change.startsWith('\t') && change !== `\t${END}`)
    .map((change) => change.slice(1));
  const [fields, lines]: [string[], Line[]] = [[], []];
  let next = 0;

  function addUpTo(limit?: string): void {
    for (; next < added.length && (limit === undefined || added[next]! < limit); next += 1) {
      fields.push(added[next]!);
      lines.push(parseLine(added[next]!));
    }
  }

  for (const [index, field] of known.fields.entries()) {
    if (removed.has(field)) continue;
    addUpTo(field);
    fields.push(field);
    lines.push(known.lines[index]!);
  }
  addUpTo();
  return createCopy(fields, lines);
}

function createCopy(
  fields: readonly string[],
  lines: readonly Line[] = fields.map(parseLine),
): Copy {
  const digest = createHash('sha256').update(joinFields(fields), 'latin1').update(`${END}\0`);
  return { fields, lines, hash: digest.digest('hex'), sizeBytes: measureFields(fields) };
}

function joinFields(fields: readonly string[]): string {
  return fields.length > 0 ? `${fields.join('\0')}\0` : '';
}
