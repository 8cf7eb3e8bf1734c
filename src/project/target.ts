/** Reads what a local directory has under the names of a node's results, for `install-plan.ts`. */
import { readdirSync } from 'node:fs';
import type { AccessCheck } from '../export-policy/path-access.ts';
import { describeError } from '../os/system-error.ts';
import { isForbiddenName, type Results, type TargetListing } from './install-plan.ts';
import { type Entry, listAncestors, readDigest, readEntry } from './listing.ts';

/** A local directory that gets results. */
export interface Target {
  /** Free of symbolic links. */
  readonly path: string;
  readonly policy: AccessCheck;
  /** Whether a file goes to the trash if a smaller one replaces it. */
  readonly keepsLargerFiles?: boolean;
  /** Whether installed files get the current time instead of the node's (`timestamps.ts`). */
  readonly renewsTimes?: boolean;
}

interface MutableListing extends TargetListing {
  readonly localEntries: Map<string, Entry>;
  readonly localDigests: Map<string, string>;
  readonly protectedNames: Set<string>;
  readonly readErrors: Map<string, string>;
}

/**
 * Lists the target. Never throws.
 *
 * @param previous An earlier listing, whose digests and policy decisions need not be computed again.
 */
export function listTarget(
  { path, policy }: Target,
  { changes, removals }: Pick<Results, 'changes' | 'removals'>,
  previous?: TargetListing,
): TargetListing {
  const listing: MutableListing = {
    localEntries: new Map(),
    localDigests: new Map(),
    protectedNames: new Set(),
    readErrors: new Map(),
  };
  for (const { name, kind } of changes.filter((each) => !isForbiddenName(each.name))) {
    recordError(listing, name, () => {
      const isPermitted =
        previous && !previous.readErrors.has(name)
          ? !previous.protectedNames.has(name)
          : policy(`${path}/${name}`, kind === 'link' ? 'link' : 'write');
      if (isPermitted) addName(listing, path, name, previous);
      else listing.protectedNames.add(name);
    });
  }
  for (const name of removals) {
    recordError(listing, name, () => {
      addName(listing, path, name, previous);
      addChildren(listing, path, name);
    });
  }
  return listing;
}

function recordError(listing: MutableListing, name: string, read: () => void): void {
  try {
    read();
  } catch (error) {
    listing.readErrors.set(name, describeError(error));
  }
}

/** Descends toward `name` without following a symbolic link. */
function addName(
  listing: MutableListing,
  root: string,
  name: string,
  previous: TargetListing | undefined,
): void {
  for (const ancestor of listAncestors(name)) {
    if (addEntry(listing, root, ancestor)?.kind !== 'directory') return;
  }

  const entry = addEntry(listing, root, name);
  if (!entry) return;
  const isKnown =
    entry.kind === 'file' && entry.version === previous?.localEntries.get(name)?.version;
  const digest = isKnown ? previous.localDigests.get(name) : undefined;
  listing.localDigests.set(name, digest ?? readDigest(root, entry));
}

function addChildren(listing: MutableListing, root: string, name: string): void {
  if (listing.localEntries.get(name)?.kind !== 'directory') return;
  for (const child of readdirSync(`${root}/${name}`)) addEntry(listing, root, `${name}/${child}`);
}

/** An entry that has been read stays, because its digest belongs to that version. */
function addEntry({ localEntries }: MutableListing, root: string, name: string): Entry | undefined {
  const entry = localEntries.get(name) ?? readEntry(root, name);
  if (entry) localEntries.set(name, entry);
  return entry;
}
