/**
 * Decides what to do about each of a node's results. This file touches no filesystem: `history.ts`
 * and `target.ts` collect the listings, and `install.ts` performs the plan.
 */
import { dirname, relative, resolve } from 'node:path';
import { DIRECTORY_DIGEST, type Entry, formatNonFileDigest, listAncestors } from './listing.ts';

/** What the node has. Each map and set in this file is keyed by the name of an entry. */
export interface Results {
  /** The absolute path of the project's copy on the node. */
  readonly remoteRoot: string;
  /** The node's new and changed entries, which are untrusted. */
  readonly changes: readonly Entry[];
  /** The names that an earlier transfer has created, and the node has since removed. */
  readonly removals: readonly string[];
  /** The contents that dsh last sent or installed, and so may replace. */
  readonly baseDigests: ReadonlyMap<string, string>;
  /** The contents of the changed regular files, as far as they are known yet. */
  readonly remoteDigests: ReadonlyMap<string, string>;
  /** The downloads and removals that would spoil an intact local file (`deferral.ts`). */
  readonly deferredNames: ReadonlySet<string>;
}

/** What the target has under the names of the results. */
export interface TargetListing {
  /** Includes their ancestors, and the children of the directories among the removals. */
  readonly localEntries: ReadonlyMap<string, Entry>;
  readonly localDigests: ReadonlyMap<string, string>;
  /** The names that the export policy forbids. */
  readonly protectedNames: ReadonlySet<string>;
  /** Why a name could not be read. */
  readonly readErrors: ReadonlyMap<string, string>;
}

/** The state of both sides. */
export type Listings = Results & TargetListing;

/** What to do about one result. `digest` identifies its contents. */
export type InstallStep = { readonly entry: Entry } & (
  | {
      readonly action: 'install';
      readonly digest: string;
      readonly isNew: boolean;
      readonly linkText?: string;
      /** Whether the replaced file goes to the trash. */
      readonly keepsPrevious?: boolean;
    }
  /** The contents are those of the base or of the target, so only the new version is recorded. */
  | { readonly action: 'record'; readonly digest: string }
  /** The contents are unknown. Either they can be installed, or they can at best match. */
  | { readonly action: 'download' | 'compare' }
  /** This file or one beside it is being written, so nothing changes until a later transfer. */
  | { readonly action: 'defer' }
  /** The node has removed the local `entry`. It is kept if it has local changes. */
  | { readonly action: 'remove' | 'keep' }
  /** A `conflict` prevents all other steps, whereas a `skip` does not. */
  | { readonly action: 'conflict' | 'skip'; readonly reason: string }
);

/** The reason for a conflict if both sides have changed a file. */
const EDIT_CONFLICT = 'it has been changed locally';

/** The reason for skipping a result that the export policy forbids. */
export const PROTECTED_RESULT = 'it is protected; choose a new directory with --into';

const FORBIDDEN_NAME = /(?:^|\/)(?:\.{0,2}|\.git[. ]*|git~1|\.dsh-fetch-\w+)(?:\/|$)|\0/i;
/** Matches the names that rsync 3.5 requests, and then rejects as unrequested, which ends the transfer. */
const ESCAPED_WILDCARD = /\\[*?[\]]/;
/** The longest name to request. rsync 3.5 also fails on lists with several names of over 2 KiB. */
const NAME_BYTES_MAX = 2000;
/** Equals no digest. */
const UNKNOWN_DIGEST = 'unknown';

/** Returns the steps for the removals, and then one for each change. No step loses a local edit. */
export function planInstallation(listings: Listings): InstallStep[] {
  const removals = planRemovals(listings);
  const removed = removals.filter(({ action }) => action === 'remove');
  const remaining = omitNames(listings, new Set(removed.map(({ entry }) => entry.name)));
  return [...removals, ...listings.changes.map((entry) => planChange(remaining, entry))];
}

/**
 * Makes the steps keep each local file that a smaller one replaces. A job that dies while it saves in
 * place leaves a truncated file, and the local one is then the only intact copy.
 */
export function keepLargerFiles(
  steps: readonly InstallStep[],
  { localEntries }: TargetListing,
): InstallStep[] {
  return steps.map((step) => {
    if (step.action !== 'install' || step.isNew) return step;
    const { name, size } = step.entry;
    return { ...step, keepsPrevious: size < localEntries.get(name)!.size };
  });
}

/** Returns whether a name is absolute, leaves the target, or may mean `.git` or a staging directory. */
export function isForbiddenName(name: string): boolean {
  return FORBIDDEN_NAME.test(name);
}

/** Returns whether a name is too long to be fetched. */
export function isTooLong(name: string): boolean {
  return Buffer.byteLength(name) > NAME_BYTES_MAX;
}

/** Returns the reason for a conflict if a local entry is where a result needs a directory. */
export function describeBlockingEntry({ kind, name }: Entry): string {
  return `the local ${kind} ${name} is in its way`;
}

/** Returns the names that must be directories once an entry is installed, from the top down. */
export function listRequiredDirectories({ name, kind }: Entry): string[] {
  return kind === 'directory' ? [...listAncestors(name), name] : listAncestors(name);
}

/** Children come before their directory, which is removed only if that leaves it empty. */
function planRemovals(listings: Listings): InstallStep[] {
  const names = new Set(listVerifiedRemovals(listings));
  const others = [...listings.localEntries.keys()].filter((name) => !names.has(name));
  const occupied = new Set(others.map(dirname));
  const steps: InstallStep[] = [];
  for (const name of [...names].sort().reverse()) {
    const entry = listings.localEntries.get(name);
    if (!entry) continue;
    const step = planRemoval(listings, entry, occupied.has(name));
    if (step.action !== 'remove') occupied.add(dirname(name));
    steps.push(step);
  }
  return steps;
}

/** What lies below a skipped entry, such as an unreadable directory, may still exist. */
function listVerifiedRemovals(listings: Listings): string[] {
  const skipped = listings.changes.filter((entry) => explainSkip(listings, entry) !== undefined);
  const skippedNames = new Set(skipped.map(({ name }) => name));
  return listings.removals.filter(
    (name) => ![...listAncestors(name), name].some((each) => skippedNames.has(each)),
  );
}

function planRemoval(listings: Listings, entry: Entry, isOccupied: boolean): InstallStep {
  const reason = listings.readErrors.get(entry.name);
  if (reason !== undefined) return { entry, action: 'conflict', reason };
  if (listings.deferredNames.has(entry.name)) return { entry, action: 'defer' };
  const isUnchanged =
    listings.localDigests.get(entry.name) === listings.baseDigests.get(entry.name);
  return { entry, action: isUnchanged && !isOccupied ? 'remove' : 'keep' };
}

function omitNames(listings: Listings, names: ReadonlySet<string>): Listings {
  const omit = <Value>(map: ReadonlyMap<string, Value>): Map<string, Value> =>
    new Map([...map].filter(([name]) => !names.has(name)));
  return {
    ...listings,
    baseDigests: omit(listings.baseDigests),
    localEntries: omit(listings.localEntries),
    localDigests: omit(listings.localDigests),
  };
}

function planChange(listings: Listings, entry: Entry): InstallStep {
  const reason = explainSkip(listings, entry);
  if (reason !== undefined) return { entry, action: 'skip', reason };
  if (entry.kind === 'directory') return compare(listings, entry, DIRECTORY_DIGEST);
  if (entry.kind === 'link') {
    // A link becomes relative, because the project has another path on the node.
    const linkText = relative(...resolveLink(listings.remoteRoot, entry)) || '.';
    const step = compare(listings, entry, formatNonFileDigest('link', linkText));
    return step.action === 'install' ? { ...step, linkText } : step;
  }

  if (listings.deferredNames.has(entry.name)) return { entry, action: 'defer' };
  const digest = listings.remoteDigests.get(entry.name);
  if (digest !== undefined) return compare(listings, entry, digest);
  const { action } = compare(listings, entry, UNKNOWN_DIGEST);
  return { entry, action: action === 'install' ? 'download' : 'compare' };
}

function explainSkip(listings: Listings, entry: Entry): string | undefined {
  const { name, kind } = entry;
  const problem = findNameProblem(entry);
  if (problem) return `${problem}; copy it from ${resolve(listings.remoteRoot, name)} on the node`;
  if (listings.protectedNames.has(name)) return PROTECTED_RESULT;
  if (kind === 'other') return 'it is a special file, unreadable, or not named in UTF-8';
  return findLinkProblem(listings.remoteRoot, entry);
}

/** Returns why an entry is a link that cannot be fetched, if it is one. `remoteRoot` is as in `Results`. */
export function findLinkProblem(remoteRoot: string, entry: Entry): string | undefined {
  const { kind, version } = entry;
  if (kind !== 'link') return undefined;
  if (version.includes('\ufffd')) return 'it links to a name that is not UTF-8';

  // Such a text cannot be resolved without knowing whether the name before `..` is a link.
  if (/(?:^|\/)(?!\.\.?\/)[^/]+\/(?:\.?\/)*\.\.(?:\/|$)/.test(version)) {
    return `it links to ${version}, which may be outside the project`;
  }
  const [, destination] = resolveLink(remoteRoot, entry);
  const linkedName = relative(remoteRoot, destination);
  const isInside = linkedName === '' || !isForbiddenName(linkedName);
  return isInside ? undefined : `it links to ${version}, outside the project`;
}

/** Returns why an entry cannot be fetched under its name, if there is a reason. */
function findNameProblem({ name, kind }: Entry): string | undefined {
  if (isForbiddenName(name)) return 'it is in .git or outside the project';
  const isRejected = kind === 'file' && ESCAPED_WILDCARD.test(name);
  return isRejected || isTooLong(name) ? 'rsync cannot fetch that name' : undefined;
}

/** Returns the absolute paths on the node of a link's directory and of its destination. */
function resolveLink(remoteRoot: string, { name, version }: Entry): [string, string] {
  const parent = resolve(remoteRoot, dirname(name));
  return [parent, resolve(parent, version)];
}

/** Compares the node's contents with the base and with the target, as in a three-way merge. */
function compare(listings: Listings, entry: Entry, digest: string): InstallStep {
  const baseDigest = listings.baseDigests.get(entry.name);
  const localDigest = listings.localDigests.get(entry.name);
  if (digest === baseDigest) return { entry, action: 'record', digest };

  const reason = findObstacle(listings, entry);
  if (reason !== undefined) return { entry, action: 'conflict', reason };

  const local = listings.localEntries.get(entry.name);
  if (local && localDigest === digest) return { entry, action: 'record', digest };

  const undoesDeletion = baseDigest !== undefined && entry.kind !== 'directory';
  const isFree = local ? localDigest === baseDigest : !undoesDeletion;
  if (isFree) return { entry, action: 'install', digest, isNew: !local };
  return { entry, action: 'conflict', reason: EDIT_CONFLICT };
}

function findObstacle({ localEntries, readErrors }: Listings, entry: Entry): string | undefined {
  const blocking = listRequiredDirectories(entry)
    .map((name) => localEntries.get(name))
    .find((local) => local !== undefined && local.kind !== 'directory');
  if (blocking) return describeBlockingEntry(blocking);

  const local = localEntries.get(entry.name);
  if (local?.kind === 'directory' && entry.kind !== 'directory') {
    return describeBlockingEntry(local);
  }
  return readErrors.get(entry.name);
}
