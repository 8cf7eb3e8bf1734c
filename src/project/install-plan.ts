/**
 * Decides which of a node's results to install, skip or report. This file touches no filesystem:
 * `staging.ts` collects the listings, and `install.ts` performs the plan.
 */
import { dirname, relative, resolve } from 'node:path';
import { type Entry, formatNonFileDigest, listAncestors } from './listing.ts';

/** The state of both sides. Each map and set is keyed by the name of an entry. */
export interface Listings {
  /** The absolute path of the project's copy on the node. */
  readonly remoteRoot: string;
  /** The node's new and changed entries, which are untrusted. */
  readonly changes: readonly Entry[];
  /** The contents that both sides last had in common. */
  readonly baseDigests: ReadonlyMap<string, string>;
  /** The regular files that have arrived. */
  readonly stagedDigests: ReadonlyMap<string, string>;
  /** What the target has under the changed names, and under their ancestors. */
  readonly localEntries: ReadonlyMap<string, Entry>;
  readonly localDigests: ReadonlyMap<string, string>;
  /** The changes that the export policy forbids. */
  readonly protectedNames: ReadonlySet<string>;
  /** Why a change could not be compared with the target. */
  readonly readErrors: ReadonlyMap<string, string>;
  /** Whether the target is the project itself, where a missing file means a local deletion. */
  readonly isProject: boolean;
}

/** What to do about one change. `digest` identifies its contents. */
export type InstallStep = { readonly entry: Entry } & (
  | { readonly action: 'install'; readonly digest: string; readonly linkText?: string }
  /** The target has already received these contents, so only the new version is recorded. */
  | { readonly action: 'record'; readonly digest: string }
  /** The file has not arrived, and is left for the next transfer. */
  | { readonly action: 'skip' }
  | { readonly action: 'report'; readonly reason: string }
);

/** The reason to report if both sides have changed a file. */
export const EDIT_CONFLICT = "conflict with a local edit or another job's result; use --into DIR";

const FORBIDDEN_NAME = /(?:^|\/)(?:\.{0,2}|\.git[. ]*|git~1|\.dsh-fetch-\w+)(?:\/|$)|\0/i;

/** Returns one step for each change, in the same order. No step overwrites a local edit. */
export function planInstallation(listings: Listings): InstallStep[] {
  return listings.changes.map((entry) => planChange(listings, entry));
}

/** Returns whether a name is absolute, leaves the target, or may mean `.git` or a staging directory. */
export function isForbiddenName(name: string): boolean {
  return FORBIDDEN_NAME.test(name);
}

/** Returns the reason to report if a local entry is where a result needs a directory. */
export function describeBlockingEntry({ kind, name }: Entry): string {
  return `conflict with the local ${kind} ${name}; use --into DIR`;
}

function planChange(listings: Listings, entry: Entry): InstallStep {
  const reason = findRefusal(listings, entry);
  if (reason !== undefined) return { entry, action: 'report', reason };
  if (entry.kind === 'link') return planLink(listings, entry);
  if (entry.kind === 'directory') {
    return compare(listings, entry, formatNonFileDigest('directory', ''));
  }
  const digest = listings.stagedDigests.get(entry.name);
  return digest === undefined ? { entry, action: 'skip' } : compare(listings, entry, digest);
}

function findRefusal(listings: Listings, { name, kind }: Entry): string | undefined {
  if (isForbiddenName(name)) {
    return `it is in .git or outside the project; copy it from ${listings.remoteRoot} yourself`;
  }
  if (listings.protectedNames.has(name)) return 'it is protected; use --into DIR';
  if (kind === 'other') return 'it is a special file, unreadable, or not named in UTF-8';
  return listings.readErrors.get(name);
}

/** A link becomes relative, because the project has another path on the node. */
function planLink(listings: Listings, entry: Entry): InstallStep {
  const { remoteRoot } = listings;
  const parent = resolve(remoteRoot, dirname(entry.name));
  const destination = resolve(parent, entry.version);
  const linkedName = relative(remoteRoot, destination);
  if (linkedName !== '' && isForbiddenName(linkedName)) {
    return { entry, action: 'report', reason: `it links to ${entry.version}, outside the target` };
  }

  const linkText = relative(parent, destination) || '.';
  const step = compare(listings, entry, formatNonFileDigest('link', linkText));
  return step.action === 'install' ? { ...step, linkText } : step;
}

/** Compares the node's contents with the base and with the target, as in a three-way merge. */
function compare(listings: Listings, entry: Entry, digest: string): InstallStep {
  const baseDigest = listings.baseDigests.get(entry.name);
  if (digest === baseDigest) return { entry, action: 'record', digest };

  const blocking = listRequiredDirectories(entry)
    .map((name) => listings.localEntries.get(name))
    .find((local) => local !== undefined && local.kind !== 'directory');
  if (blocking) return { entry, action: 'report', reason: describeBlockingEntry(blocking) };

  const localDigest = listings.localDigests.get(entry.name);
  if (localDigest === digest) return { entry, action: 'record', digest };
  if (localDigest === baseDigest) return { entry, action: 'install', digest };

  const wouldUndoDeletion = listings.isProject && entry.kind !== 'directory';
  if (localDigest === undefined && !wouldUndoDeletion) return { entry, action: 'install', digest };
  return { entry, action: 'report', reason: EDIT_CONFLICT };
}

/** Returns the names that must be directories once an entry is installed, from the top down. */
export function listRequiredDirectories({ name, kind }: Entry): string[] {
  return kind === 'directory' ? [...listAncestors(name), name] : listAncestors(name);
}
