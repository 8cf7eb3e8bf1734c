/**
 * Decides the fate of each file, in both directions, by comparing the local and the remote listing
 * with their base. This file touches no filesystem. The model is Mutagen's reconciler.
 */
import { type Base, type BaseUpdate, findRejection } from './base.ts';
import { DIRECTORY_DIGEST, formatNonFileDigest } from './digest.ts';
import type { Entry } from './entry.ts';
import { groupByParent, isBytecode, listAncestors } from './names.ts';

/**
 * The contents of one side. It must include the ancestors and children of the entries that may be
 * replaced.
 */
export interface Listing {
  readonly entries: ReadonlyMap<string, Entry>;
  /** The known contents. A file with a new version and no digest differs from everything. */
  readonly digests: ReadonlyMap<string, string>;
  /** The entries that must not be replaced or removed, such as directories with unlisted contents. */
  readonly pinnedNames: ReadonlySet<string>;
}

/** The input of `reconcile`. */
export interface Sides {
  /**
   * The names to decide: those that may have changed, and the directories that both sides need. Any
   * other file stays as it is, and so do the directories around it.
   */
  readonly names: ReadonlySet<string>;
  readonly base: Base;
  readonly local: Listing;
  readonly remote: Listing;
}

/** A change that cannot be copied. */
export interface Conflict {
  readonly name: string;
  /** The receiver's entry that is in the way. Absent if both sides have changed `name` itself. */
  readonly obstacle?: Entry;
}

/**
 * The changes that make both sides equal. Removals come before copies, and children before their
 * directory.
 */
export interface Reconciliation {
  /**
   * The entries to upload. A copy may have the contents that its receiver already has, if only its
   * times or mode are new.
   */
  readonly uploads: readonly Entry[];
  readonly downloads: readonly Entry[];
  readonly localRemovals: readonly Entry[];
  readonly remoteRemovals: readonly Entry[];
  /** The remote changes that would overwrite local ones. */
  readonly conflicts: readonly Conflict[];
  /** The local changes that would overwrite what only the remote side has. */
  readonly blockedUploads: readonly Conflict[];
  /** The updates of the base that need no transfer. */
  readonly updates: readonly BaseUpdate[];
}

/**
 * The base, local and remote states of one name. A digest is undefined if there is no such file.
 */
interface Comparison {
  readonly name: string;
  readonly local: Entry | undefined;
  readonly remote: Entry | undefined;
  readonly baseDigest: string | undefined;
  readonly localDigest: string | undefined;
  readonly remoteDigest: string | undefined;
}

/**
 * The direction in which a name's state is copied. An upload or a download of a missing file is a
 * removal.
 */
type Direction = 'upload' | 'download' | 'conflict' | 'none';

/** Returns the changes that make both sides equal, without losing a change on either. */
export function reconcile(sides: Sides): Reconciliation {
  const { names, base, local } = sides;
  const skipped = [...base.rejected.keys()].filter((name) => isSkipped(sides, name));
  const pinnedNames = new Set([...sides.remote.pinnedNames, ...skipped]);
  const remote = { ...sides.remote, pinnedNames };

  const comparisons = [...names].map((name) => compare(sides, name));
  const directions = comparisons.map((each) => chooseDirection(base, each));
  const select = (direction: Direction): string[] =>
    comparisons.filter((_, at) => directions[at] === direction).map(({ name }) => name);
  const up = planChanges(select('upload'), local, remote, names);
  const down = planChanges(select('download'), remote, local, names);
  return {
    uploads: up.copies,
    downloads: down.copies,
    localRemovals: down.removals,
    remoteRemovals: up.removals,
    conflicts: [...select('conflict').map((name) => ({ name })), ...down.blocked],
    blockedUploads: up.blocked,
    updates: comparisons.flatMap((each, at) => findUpdate(base, each, directions[at]!) ?? []),
  };
}

function isSkipped({ base, remote }: Sides, name: string): boolean {
  return findRejection(base, name, remote.entries.get(name))?.reason === 'skipped';
}

function compare({ base, local, remote }: Sides, name: string): Comparison {
  const common = base.common.get(name);

  function findDigest(side: 'local' | 'remote', listing: Listing): string | undefined {
    const entry = listing.entries.get(name);
    if (!entry) return undefined;
    const unknownDigest = `unknown ${side}`;
    if (entry.kind === 'other') return unknownDigest;
    const known = listing.digests.get(name);
    if (known !== undefined) return known;
    if (entry.version === common?.[`${side}Version`]) return common.digest;
    return entry.kind === 'file' ? unknownDigest : formatNonFileDigest(entry.kind, entry.version);
  }

  return {
    name,
    local: local.entries.get(name),
    remote: remote.entries.get(name),
    baseDigest: common?.digest,
    localDigest: findDigest('local', local),
    remoteDigest: findDigest('remote', remote),
  };
}

/** Returns the direction in which one name's state is copied. */
function chooseDirection(base: Base, comparison: Comparison): Direction {
  const { name, local, remote, baseDigest, localDigest, remoteDigest } = comparison;
  if (!local && !remote) return 'none';
  const rejection = findRejection(base, name, remote);
  if (rejection) {
    // A new file that was refused or skipped stays, because later commands may need it.
    const staysRemote = !local && baseDigest === undefined && rejection.reason !== 'conflict';
    return staysRemote ? 'none' : 'upload';
  }

  if (localDigest === remoteDigest) return chooseMetadataDirection(base, comparison);
  if (remoteDigest === baseDigest) return 'upload';
  if (localDigest === baseDigest) return 'download';

  // If one side has changed the type and the other has removed the name, both have removed the old entry.
  const hasNewType = (entry: Entry): boolean =>
    isDirectory(entry) !== (baseDigest === DIRECTORY_DIGEST);
  if (!local && hasNewType(remote!)) return 'download';
  if (!remote && hasNewType(local!)) return 'upload';
  return 'conflict';
}

/**
 * Chooses the direction for a name whose contents are equal on both sides, but which one side may
 * have touched.
 */
function chooseMetadataDirection(base: Base, comparison: Comparison): Direction {
  const { name, local, remote, localDigest } = comparison;
  if (local!.kind !== 'file') return 'none';
  const common = base.common.get(name);
  if (!common || common.digest !== localDigest) return 'upload';
  if (remote!.version !== common.remoteVersion) return 'download';
  return local!.version === common.localVersion ? 'none' : 'upload';
}

/** Returns the update for a remote change that needs no download. */
function findUpdate(
  base: Base,
  { name, local, remote, baseDigest, localDigest, remoteDigest }: Comparison,
  direction: Direction,
): BaseUpdate | undefined {
  if (direction === 'download' || direction === 'conflict') return undefined;
  if (!remote) return local || baseDigest === undefined ? undefined : { type: 'forget', name };
  const common = base.common.get(name);
  if (remote.version === common?.remoteVersion || findRejection(base, name, remote)) {
    return undefined;
  }

  const remoteVersion = remote.version;
  if (remoteDigest === baseDigest) {
    return { type: 'agree', name, state: { ...common!, remoteVersion } };
  }
  // Without a local version, the next upload sends the file's times.
  const localVersion = local?.kind === 'file' ? undefined : local?.version;
  return { type: 'agree', name, state: { digest: localDigest!, localVersion, remoteVersion } };
}

/** Turns the names that go in one direction into removals and copies that fit the receiver's tree. */
function planChanges(
  changedNames: readonly string[],
  sender: Listing,
  receiver: Listing,
  names: ReadonlySet<string>,
): { removals: Entry[]; copies: Entry[]; blocked: Conflict[] } {
  const displaced = changedNames.filter((name) => {
    const [sent, present] = [sender.entries.get(name), receiver.entries.get(name)];
    return present && (!sent || isDirectory(sent) !== isDirectory(present));
  });
  const removedNames = selectRemovable(new Set(displaced), receiver, names);

  const copies: Entry[] = [];
  const blocked: Conflict[] = [];
  for (const entry of changedNames.flatMap((name) => sender.entries.get(name) ?? [])) {
    const obstacle = findObstacle(entry, receiver, removedNames);
    if (obstacle) blocked.push({ name: entry.name, obstacle });
    else copies.push(entry);
  }
  const childrenFirst = [...removedNames].sort().reverse();
  return { removals: childrenFirst.map((name) => receiver.entries.get(name)!), copies, blocked };
}

/**
 * Returns the displaced names that can be removed. A directory is removed only with all that it
 * contains. Python's cache and empty directories outside of `names` do not keep it, and are
 * returned along with it.
 */
function selectRemovable(
  displaced: ReadonlySet<string>,
  { entries, pinnedNames }: Listing,
  names: ReadonlySet<string>,
): Set<string> {
  const children = groupByParent(displaced.size > 0 ? entries.values() : []);
  const listSubtree = (entry: Entry): Entry[] => [
    entry,
    ...(children.get(entry.name) ?? []).flatMap(listSubtree),
  ];

  function isRemovable(entry: Entry): boolean {
    const { name } = entry;
    if (isBytecode(name)) return true;
    if (pinnedNames.has(name)) return false;
    return displaced.has(name) || (isDirectory(entry) && !names.has(name));
  }

  const subtrees = [...displaced].map((name) => listSubtree(entries.get(name)!));
  const removable = subtrees.filter((subtree) => subtree.every(isRemovable));
  return new Set(removable.flat().map(({ name }) => name));
}

/** Returns the receiver's entry that blocks a copy and cannot be removed, if there is one. */
function findObstacle(
  entry: Entry,
  { entries, pinnedNames }: Listing,
  removedNames: ReadonlySet<string>,
): Entry | undefined {
  const findRemaining = (name: string) => (removedNames.has(name) ? undefined : entries.get(name));
  for (const ancestor of listAncestors(entry.name).map(findRemaining)) {
    if (ancestor && !isDirectory(ancestor)) return ancestor;
  }

  const present = findRemaining(entry.name);
  if (!present) return undefined;
  if (isDirectory(present) !== isDirectory(entry)) return present;
  return !isDirectory(present) && pinnedNames.has(present.name) ? present : undefined;
}

function isDirectory({ kind }: Entry): boolean {
  return kind === 'directory';
}
