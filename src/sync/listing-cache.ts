/**
 * Saves a node from sending what it has sent before. Both sides keep the last output of each listing,
 * and the node sends the difference. Hashes verify the old copies and the result, so either side's
 * files may be missing, torn or out of date, and need neither locks nor flushes.
 */
import { createHash } from 'node:crypto';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import * as v from 'valibot';
import { orUndefined } from '../core/result.ts';
import type { Infer } from '../core/schema.ts';
import { readJson } from '../os/read-files.ts';
import { joinRecords } from '../project/git.ts';
import { readListingLimitBytes } from '../project/size-limit.ts';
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
   * duplicates. The script must change nothing, and no field may be empty or start with a tab.
   */
  async run(name: ListingName, script: string): Promise<string[]> {
    const known = orUndefined(() => readFileSync(`${this.#directory}/${name}`, 'latin1')) ?? '';
    const command = formatCommand('print_changes', name, hashListing(known), script);
    const [hash, ...changes] = await this.#shell.runBinary(command);
    const listing = applyChanges(known, changes);
    // If the script has failed, it now does so again with a message.
    if (hashListing(listing) !== hash || !`\0${listing}`.endsWith(`\0${END}\0`)) {
      return await this.#shell.run(script);
    }

    const fields = splitFields(listing).slice(0, -1);
    this.#checkSize(name, fields);
    if (listing !== known) this.#write(name, listing);
    return decodeFields(fields);
  }

  /** Returns what `saveExtent` was last given, or an empty extent. */
  readExtent(): ListingExtent {
    return readJson(extentSchema, `${this.#directory}/extent`) ?? { tops: [], parents: [] };
  }

  /** Remembers a listing's extent, as a guess for the next one. */
  saveExtent(extent: ListingExtent): void {
    this.#write('extent', Buffer.from(JSON.stringify(extent)));
  }

  /** Deletes the copies, so that the next listing is a full one. */
  clear(): void {
    orUndefined(() => rmSync(this.#directory, { recursive: true }));
  }

  /** Throws if the listings are too large. Small differences could otherwise add up to any size. */
  #checkSize(name: ListingName, fields: readonly string[]): void {
    this.#bytesByName.set(name, measureFields(fields));
    const totalBytes = [...this.#bytesByName.values()].reduce((sum, bytes) => sum + bytes);
    if (totalBytes > readListingLimitBytes()) throw new ListingSizeError();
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

/** The parts of a workspace's listing, each of which has a copy of its own. */
export type ListingName = 'status' | 'children' | 'descendants';

/** The repositories whose status a listing has, and the directories whose children it has. */
export type ListingExtent = Infer<typeof extentSchema>;

const extentSchema = v.object({ tops: v.array(v.string()), parents: v.array(v.string()) });

/** The last field of a listing whose script has succeeded. */
const END = '~end';

/**
 * Applies the output of `print_changes` to a listing, which has sorted fields that end with NUL. Each
 * character is a byte, because names need not be UTF-8.
 */
function applyChanges(known: string, [base, ...changes]: readonly string[]): string {
  const listing = base === 'known' ? known : '';
  if (changes.length === 0) return listing;
  const removed = new Set(changes.filter((change) => !change.startsWith('\t')));
  const added = changes.filter((change) => change.startsWith('\t')).map((each) => each.slice(1));
  const kept = splitFields(listing).filter((field) => !removed.has(field));
  return joinRecords(kept.concat(added).sort());
}

function splitFields(listing: string): string[] {
  return listing.split('\0').slice(0, -1);
}

function hashListing(listing: string): string {
  return createHash('sha256').update(listing, 'latin1').digest('hex');
}
