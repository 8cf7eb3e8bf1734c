/**
 * Receives a node's results, and lists both sides for `install-plan.ts`. rsync writes only regular
 * files, and only into a staging directory, so the node has no access to the target.
 */
import { mkdirSync, rmSync } from 'node:fs';
import type { AccessCheck } from '../export-policy/path-access.ts';
import { isForbiddenName, type Listings } from './install-plan.ts';
import { type Entry, hashValue, listAncestors, readDigest, readEntry } from './listing.ts';
import { receiveFiles, type RsyncPeer } from './rsync.ts';

/** A staging directory. It is inside its target, so that files can be renamed into place. */
export interface Staging {
  /** The directory that gets the results. Free of symbolic links. */
  readonly target: string;
  readonly path: string;
  /** The subdirectory that rsync fills. */
  readonly files: string;
}

/** The part of the listings that is known before the transfer. */
export type Results = Pick<Listings, 'remoteRoot' | 'changes' | 'baseDigests' | 'isProject'>;

interface MutableListings extends Results {
  readonly stagedDigests: Map<string, string>;
  readonly localEntries: Map<string, Entry>;
  readonly localDigests: Map<string, string>;
  readonly protectedNames: Set<string>;
  readonly readErrors: Map<string, string>;
}

/**
 * Returns the staging directory of a target, without creating it.
 *
 * @param key Names the directory, so that the next transfer can remove the remains of a killed one.
 */
export function locateStaging(target: string, key: string): Staging {
  const path = `${target}/.dsh-fetch-${hashValue(key)}`;
  return { target, path, files: `${path}/files` };
}

/** Creates a staging directory. Throws if it exists. */
export function createStaging({ path }: Staging): void {
  mkdirSync(path, 0o700);
}

/** Deletes a staging directory, if it exists. */
export function removeStaging({ path }: Staging): void {
  rmSync(path, { recursive: true, force: true });
}

/** Copies the changed regular files into the staging directory. Throws like `receiveFiles`. */
export function stageResults(peer: RsyncPeer, staging: Staging, results: Results): Promise<void> {
  const names = results.changes
    .filter(({ name, kind }) => kind === 'file' && !isForbiddenName(name))
    .map(({ name }) => name);
  return receiveFiles(peer, { names, from: results.remoteRoot, to: staging.files });
}

/** Reads what the staging directory and the target have under the changed names. Never throws. */
export function collectListings(staging: Staging, results: Results, policy: AccessCheck): Listings {
  const listings: MutableListings = {
    ...results,
    stagedDigests: new Map(),
    localEntries: new Map(),
    localDigests: new Map(),
    protectedNames: new Set(),
    readErrors: new Map(),
  };
  for (const change of results.changes) {
    const { name, kind } = change;
    if (isForbiddenName(name)) continue;
    try {
      const isPermitted = policy(`${staging.target}/${name}`, kind === 'link' ? 'link' : 'write');
      if (isPermitted) addChange(listings, staging, change);
      else listings.protectedNames.add(name);
    } catch (error) {
      listings.readErrors.set(name, (error as Error).message);
    }
  }
  return listings;
}

function addChange(listings: MutableListings, staging: Staging, { name, kind }: Entry): void {
  if (kind === 'file') {
    const staged = readEntry(staging.files, name);
    if (!staged) return;
    const digest = readDigest(staging.files, staged);
    listings.stagedDigests.set(name, digest);
    // The node has only touched the file, so the local one is irrelevant.
    if (digest === listings.baseDigests.get(name)) return;
  }
  addLocalEntries(listings, staging.target, name);
}

/** Descends toward `name` without following a symbolic link. */
function addLocalEntries(listings: MutableListings, target: string, name: string): void {
  for (const ancestor of listAncestors(name)) {
    // An entry that has been read stays, because its digest belongs to that version.
    const entry = listings.localEntries.get(ancestor) ?? readEntry(target, ancestor);
    if (entry) listings.localEntries.set(ancestor, entry);
    if (entry?.kind !== 'directory') return;
  }

  const entry = readEntry(target, name);
  if (!entry) return;
  listings.localEntries.set(name, entry);
  listings.localDigests.set(name, readDigest(target, entry));
}
