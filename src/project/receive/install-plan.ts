/**
 * Turns the downloads of `reconcile.ts` into steps. This file touches no filesystem: `target.ts`
 * collects the local listing, and `install.ts` performs the steps.
 */
import type { Base, BaseUpdate, RemoteChanges } from '../files/base.ts';
import { formatNonFileDigest } from '../files/digest.ts';
import type { Entry } from '../files/entry.ts';
import { explainSkip, toLocalLinkText } from '../files/fetchable.ts';
import { isAtOrBelow, listAncestors } from '../files/names.ts';
import { type Conflict, type Listing, type Reconciliation, reconcile } from '../files/reconcile.ts';

/** The node's changes, which are untrusted. Each map and set is keyed by the name of an entry. */
export interface Results extends RemoteChanges {
  /** The absolute path of the project's copy on the node. */
  readonly remoteRoot: string;
  readonly base: Base;
  /** The contents of the changed regular files, as far as they are known yet. */
  readonly remoteDigests: ReadonlyMap<string, string>;
  /** The downloads and removals that would spoil an intact local file (`deferral.ts`). */
  readonly deferredNames: ReadonlySet<string>;
}

/** The target's entries under the names of the results. */
export interface TargetListing {
  /**
   * The local entries, including their ancestors, and the children of the directories that may have
   * to go.
   */
  readonly local: Listing;
  /** The reason why the node may not change or remove a name. */
  readonly refusals: ReadonlyMap<string, string>;
  /** The reason why a name could not be read. */
  readonly readErrors: ReadonlyMap<string, string>;
}

/** The state of both sides. */
export type Listings = Results & TargetListing;

/** The action to take for one result. `digest` identifies its contents. */
export type InstallStep = { readonly entry: Entry } & (
  | {
      readonly action: 'install';
      readonly digest: string;
      readonly isNew: boolean;
      readonly linkText?: string;
      /** Whether the replaced file goes to the trash. */
      readonly keepsPrevious?: boolean;
      /** Where it has gone, once the step is performed. */
      readonly keptPath?: string | undefined;
      /** The modification time, if it is not the node's. */
      readonly timeNs?: bigint;
    }
  /**
   * A result whose contents the local file already has, so that it gets at most a new modification
   * time.
   */
  | { readonly action: 'touch'; readonly digest: string; readonly timeNs?: bigint }
  /**
   * A directory that gets a time once its contents are installed. Without `remoteMs`, that is its
   * previous time.
   */
  | { readonly action: 'retime'; readonly timeNs: bigint; readonly remoteMs?: number | undefined }
  /**
   * A result whose contents are unknown. Either they can be installed, or they can at best match.
   */
  | { readonly action: 'download' | 'compare' }
  /** A result that waits for a later transfer, because it or a file beside it is being written. */
  | { readonly action: 'defer' }
  /**
   * A local `entry` that the node has removed. It is kept if it is needed, or if `reason` forbids
   * that.
   */
  | { readonly action: 'remove' }
  | { readonly action: 'keep'; readonly reason?: string | undefined }
  /**
   * A result that is not installed. A `conflict` prevents all other steps. A result that is refused
   * could be copied elsewhere.
   */
  | { readonly action: 'conflict' | 'refuse' | 'skip'; readonly reason: string }
);

/** The steps in their order, and the updates of the base that need no step. */
export interface InstallPlan {
  readonly steps: readonly InstallStep[];
  readonly updates: readonly BaseUpdate[];
}

/** The reason for a conflict if both sides have changed a file. */
const EDIT_CONFLICT = 'it has been changed locally';

/** Plans the installation of the results. Removals come first. No step loses a local edit. */
export function planInstallation(listings: Listings): InstallPlan {
  const { base, changes, local } = listings;
  const removals = listVerifiedRemovals(listings);
  const withheld = [
    ...changes.flatMap((entry) => withholdChange(listings, entry) ?? []),
    ...removals.flatMap((name) => withholdRemoval(listings, name) ?? []),
  ];
  const names = new Set([...removals, ...changes.map(({ name }) => name)]);
  for (const { entry } of withheld) names.delete(entry.name);

  const remote = listRemote(listings, names);
  const plan = reconcile({ names, base, local, remote });
  const removed = new Set(plan.localRemovals.map(({ name }) => name));
  const steps = [
    ...plan.localRemovals.map((entry): InstallStep => ({ entry, action: 'remove' })),
    ...listKept(listings, names, plan),
    ...plan.downloads.map((entry) => planDownload(listings, remote, entry, removed)),
    ...plan.conflicts.map((conflict) => planConflict(listings, remote, conflict)),
    ...withheld,
  ];
  return { steps, updates: plan.updates };
}

/** Omits the removals below a skipped entry, such as an unreadable directory. They may still exist. */
function listVerifiedRemovals({ remoteRoot, changes, removals }: Listings): string[] {
  const skipped = changes.filter((entry) => explainSkip(remoteRoot, entry) !== undefined);
  const skippedNames = new Set(skipped.map(({ name }) => name));
  return removals.filter((name) => !isAtOrBelow(name, skippedNames));
}

/** Returns the step for a change that must not be installed, whatever the local file is like. */
function withholdChange(listings: Listings, entry: Entry): InstallStep | undefined {
  const problem = explainSkip(listings.remoteRoot, entry);
  if (problem !== undefined) return { entry, action: 'skip', reason: problem };
  const refusal = listings.refusals.get(entry.name);
  if (refusal !== undefined) return { entry, action: 'refuse', reason: refusal };
  return listings.deferredNames.has(entry.name) ? { entry, action: 'defer' } : undefined;
}

/** Returns the step for a removal that is refused or deferred. */
function withholdRemoval(listings: Listings, name: string): InstallStep | undefined {
  const entry = listings.local.entries.get(name);
  if (!entry) return undefined;
  const reason = listings.refusals.get(name);
  if (reason !== undefined) return { entry, action: 'keep', reason };
  return listings.deferredNames.has(name) ? { entry, action: 'defer' } : undefined;
}

/** Returns the remote side for `reconcile`, in which links have their local text. */
function listRemote(
  { remoteRoot, changes, remoteDigests }: Listings,
  names: ReadonlySet<string>,
): Listing {
  const entries = new Map(changes.map((entry) => [entry.name, entry]));
  const digests = new Map(remoteDigests);
  for (const entry of changes.filter(({ name, kind }) => kind !== 'file' && names.has(name))) {
    const kind = entry.kind === 'link' ? 'link' : 'directory';
    const text = entry.kind === 'link' ? toLocalLinkText(remoteRoot, entry) : '';
    digests.set(entry.name, formatNonFileDigest(kind, text));
  }
  return { entries, digests, pinnedNames: new Set() };
}

/** Returns the steps for the removed directories that still have local files. */
function listKept(
  { removals, local }: Listings,
  names: ReadonlySet<string>,
  { localRemovals, conflicts }: Reconciliation,
): InstallStep[] {
  const decided = new Set([...localRemovals, ...conflicts].map(({ name }) => name));
  return removals
    .filter((name) => names.has(name) && !decided.has(name))
    .flatMap((name) => local.entries.get(name) ?? [])
    .map((entry) => ({ entry, action: 'keep' }));
}

function planDownload(
  { remoteRoot, local }: Listings,
  remote: Listing,
  entry: Entry,
  removedNames: ReadonlySet<string>,
): InstallStep {
  const { name } = entry;
  const digest = remote.digests.get(name);
  if (digest === undefined) return { entry, action: 'download' };
  if (digest === local.digests.get(name)) return { entry, action: 'touch', digest };
  const isNew = !local.entries.has(name) || removedNames.has(name);
  const step = { entry, action: 'install', digest, isNew } as const;
  return entry.kind === 'link' ? { ...step, linkText: toLocalLinkText(remoteRoot, entry) } : step;
}

function planConflict(
  { local, readErrors }: Listings,
  remote: Listing,
  { name, obstacle }: Conflict,
): InstallStep {
  const change = remote.entries.get(name);
  if (change && !remote.digests.has(name)) return { entry: change, action: 'compare' };
  const present = local.entries.get(name);
  const entry = change ?? present!;
  const isOtherType = present && (present.kind === 'directory') !== (entry.kind === 'directory');
  const blocking = obstacle ?? (isOtherType ? present : undefined);
  const reason = blocking ? describeBlockingEntry(blocking) : EDIT_CONFLICT;
  return { entry, action: 'conflict', reason: readErrors.get(name) ?? reason };
}

/**
 * Makes the steps keep each local file that a smaller one replaces. A job that dies while it saves in
 * place leaves a truncated file, and the local one is then the only intact copy.
 */
export function keepLargerFiles(
  steps: readonly InstallStep[],
  { local }: Pick<Listings, 'local'>,
): InstallStep[] {
  return steps.map((step) => {
    if (step.action !== 'install' || step.isNew) return step;
    const { name, size } = step.entry;
    return { ...step, keepsPrevious: size < local.entries.get(name)!.size };
  });
}

/** Returns the entries of the steps that have an action. */
export function selectEntries(
  steps: readonly InstallStep[],
  action: InstallStep['action'],
): Entry[] {
  return steps.filter((step) => step.action === action).map(({ entry }) => entry);
}

/** Returns the names of the steps that have an action. */
export function selectNames(
  steps: readonly InstallStep[],
  action: InstallStep['action'],
): string[] {
  return selectEntries(steps, action).map(({ name }) => name);
}

/** Returns the names of the steps that have an action, for each reason. */
export function groupByReason(
  steps: readonly InstallStep[],
  action: InstallStep['action'],
): Map<string, string[]> {
  const groups = new Map<string, string[]>();
  for (const step of steps) {
    if (step.action !== action || !('reason' in step) || step.reason === undefined) continue;
    groups.getOrInsert(step.reason, []).push(step.entry.name);
  }
  return groups;
}

/** Returns the reason for a conflict if a local entry is where a result needs a directory. */
export function describeBlockingEntry({ kind, name }: Entry): string {
  return `the local ${kind} ${name} is in its way`;
}

/** Returns the names that must be directories once an entry is installed, from the top down. */
export function listRequiredDirectories({ name, kind }: Entry): string[] {
  return kind === 'directory' ? [...listAncestors(name), name] : listAncestors(name);
}
