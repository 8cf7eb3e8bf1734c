/**
 * Caches a workspace's listings, so that a node need not send them again. Both sides keep the last
 * output of each listing, and the node sends the difference. Hashes verify the old copies and the
 * result, so either side's files may be missing, torn or out of date, and need neither locks nor
 * flushes.
 */
import { createHash } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import * as v from 'valibot';
import { orUndefined } from '../../core/result.ts';
import type { Infer } from '../../core/schema.ts';
import { readCache } from '../../os/read-files.ts';
import { removeKnownEntries } from '../../os/write-files.ts';
import { joinRecords } from '../../project/files/git.ts';
import { readListingLimitBytes } from '../../project/copy/size-limit.ts';
import {
  decodeFields,
  formatCommand,
  ListingSizeError,
  measureFields,
  type ShellSession,
} from './shell-session.ts';

/** The caller's copies of one workspace's listings, for the time of one shell session. */
export class ListingCache {
  readonly #shell: ShellSession;
  readonly #directory: string;
  readonly #bytesByName = new Map<ListingName, number>();

  constructor(shell: ShellSession, directory: string) {
    this.#shell = shell;
    this.#directory = directory;
  }

  /**
   * Runs a script like `ShellSession.run`, but returns its fields in any order, and perhaps without
   * duplicates. The script must change nothing. Its fields must start with a digit, a letter or a dot,
   * so that they differ from added ones, and precede `END`.
   */
  async run(name: ListingName, script: string): Promise<string[]> {
    const known = this.#read(name);
    const listing = known === '' ? undefined : await this.#requestChanges(name, script, known);
    if (listing === undefined) return decodeFields(await this.#requestAll(name, script));

    const fields = splitFields(listing).slice(0, -1);
    this.#checkSize(name, fields);
    if (listing !== known) this.#write(name, listing);
    return decodeFields(fields);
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

  async #requestChanges(
    name: ListingName,
    script: string,
    known: string,
  ): Promise<string | undefined> {
    const scriptHash = hashText(script, 'utf8');
    // A script may name thousands of directories, so the node keeps that too.
    const isSent = this.#read(`${name}.sent`) === scriptHash;
    const args = [name, hashText(known, 'latin1'), scriptHash, ...(isSent ? [] : [script])];
    const response = await this.#shell.runBinary(formatCommand('print_changes', ...args));
    const listing = reconstruct(known, response);
    this.#write(`${name}.sent`, listing === undefined ? '' : scriptHash);
    return listing;
  }

  /** Runs the script itself, which needs no disk on the node, and reports any failure. */
  async #requestAll(name: ListingName, script: string): Promise<string[]> {
    const fields = await this.#shell.runBinary(script);
    this.#checkSize(name, fields);
    if (measureFields(fields) >= CACHED_BYTES_MIN) {
      this.#write(name, joinRecords([...new Set(fields), END].sort()));
    }
    return fields;
  }

  /** Throws if the listings are too large. Small differences could otherwise add up to any size. */
  #checkSize(name: ListingName, fields: readonly string[]): void {
    this.#bytesByName.set(name, measureFields(fields));
    const totalBytes = [...this.#bytesByName.values()].reduce((sum, bytes) => sum + bytes);
    if (totalBytes > readListingLimitBytes()) throw new ListingSizeError();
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
export type ListingName = 'status' | 'children' | 'descendants';

/**
 * The repositories whose status a listing has, the directories whose children it has, and those in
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

/**
 * Returns the listing that the output of `print_changes` stands for, or undefined if there is any doubt.
 * A listing has sorted fields that end with NUL. Each character is a byte, as names need not be UTF-8.
 */
function reconstruct(
  known: string,
  [hash, base, ...changes]: readonly string[],
): string | undefined {
  const listing = applyChanges(base === 'known' ? known : '', changes);
  const isComplete = listing === `${END}\0` || listing.endsWith(`\0${END}\0`);
  return isComplete && hashText(listing, 'latin1') === hash ? listing : undefined;
}

function applyChanges(listing: string, changes: readonly string[]): string {
  if (changes.length === 0) return listing;
  const removed = new Set(changes.filter((change) => !change.startsWith('\t')));
  const added = changes.filter((change) => change.startsWith('\t')).map((each) => each.slice(1));
  const kept = splitFields(listing).filter((field) => !removed.has(field));
  return joinRecords(kept.concat(added).sort());
}

function splitFields(listing: string): string[] {
  return listing.split('\0').slice(0, -1);
}

function hashText(text: string, encoding: BufferEncoding): string {
  return createHash('sha256').update(text, encoding).digest('hex');
}
