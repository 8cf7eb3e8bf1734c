/** Reads what a local directory has under the names of a node's results, for `install-plan.ts`. */
import { readdirSync } from 'node:fs';
import { orUndefined } from '../../core/result.ts';
import type { AccessCheck } from '../../export-policy/path-access.ts';
import { describeError, ignoreInaccessible } from '../../os/system-error.ts';
import { type Base, type BaseUpdate, updateBase } from '../files/base.ts';
import { readDigest } from '../files/digest.ts';
import { createUnreadableEntry, type Entry, getStableVersion } from '../files/entry.ts';
import { isForbiddenName } from '../files/fetchable.ts';
import { listAncestors } from '../files/names.ts';
import type { InstallStep, Listings, Results, TargetListing } from './install-plan.ts';
import { readEntry, readLocalEntry } from '../files/listing.ts';
import type { Staging } from './staging.ts';

/** A local directory that gets results. */
export interface Target {
  /** The directory's path, free of symbolic links. */
  readonly path: string;
  readonly policy: AccessCheck;
  /** Returns the reason for each planned step that must be refused, beyond what `policy` forbids. */
  findRefusals?(steps: readonly InstallStep[], staging: Staging): ReadonlyMap<string, string>;
  /** Returns the planned steps with their times and the files that they must keep, or only conflicts. */
  adjustSteps?(
    steps: readonly InstallStep[],
    listings: Listings,
    staging: Staging,
  ): readonly InstallStep[];
  /** Whether `adjustSteps` adds steps even if none are planned. */
  readonly addsSteps?: boolean;
}

/** A listing that is being read. */
interface Reader {
  readonly root: string;
  readonly base: Base;
  readonly previous: TargetListing | undefined;
  readonly entries: Map<string, Entry>;
  readonly digests: Map<string, string>;
  /** The directories whose children have been read. */
  readonly listedNames: Set<string>;
}

/** The reason for a result that the export policy refuses. */
export const PROTECTED_REASON = 'it is protected';

/**
 * Lists the target. Never throws.
 *
 * @param previous An earlier listing, whose digests and policy decisions need not be computed again.
 */
export function listTarget(
  { path: root, policy }: Target,
  { base, changes, removals }: Pick<Results, 'base' | 'changes' | 'removals'>,
  previous?: TargetListing,
): TargetListing {
  const [entries, digests] = [new Map<string, Entry>(), new Map<string, string>()];
  const reader = { root, base, previous, entries, digests, listedNames: new Set<string>() };
  const [refusals, readErrors] = [new Map<string, string>(), new Map<string, string>()];
  const results = [...changes, ...removals.map((name) => ({ name, kind: undefined }))];
  for (const { name, kind } of results.filter((each) => !isForbiddenName(each.name))) {
    try {
      const isPermitted =
        previous && !previous.readErrors.has(name)
          ? !previous.refusals.has(name)
          : policy(`${root}/${name}`, kind === 'link' ? 'link' : 'write');
      if (!isPermitted) refusals.set(name, PROTECTED_REASON);
      addName(reader, name);
      if (kind !== 'directory') addChildren(reader, name);
    } catch (error) {
      readErrors.set(name, describeError(error));
      // An entry of this kind equals nothing, so the result conflicts.
      entries.set(name, createUnreadableEntry(name));
    }
  }

  const directories = [...entries.values()].filter(({ kind }) => kind === 'directory');
  const unlisted = directories.filter(({ name }) => !reader.listedNames.has(name));
  const pinnedNames = new Set(unlisted.map(({ name }) => name));
  return { local: { entries, digests, pinnedNames }, refusals, readErrors };
}

/** Adds `name` and its ancestors to the listing, without following a symbolic link. */
function addName(reader: Reader, name: string): void {
  for (const ancestor of listAncestors(name)) {
    if (addEntry(reader, ancestor)?.kind !== 'directory') return;
  }
  const entry = addEntry(reader, name);
  if (!entry) return;
  reader.digests.set(name, findKnownDigest(reader, entry) ?? readDigest(reader.root, entry));
}

function findKnownDigest({ base, previous }: Reader, entry: Entry): string | undefined {
  const { name, kind, version } = entry;
  if (kind !== 'file') return undefined;
  const common = base.common.get(name);
  if (version === common?.localVersion) return common.digest;
  const isUnchanged = version === previous?.local.entries.get(name)?.version;
  return isUnchanged ? previous.local.digests.get(name) : undefined;
}

function addChildren(reader: Reader, name: string): void {
  if (reader.entries.get(name)?.kind !== 'directory') return;
  for (const child of readdirSync(`${reader.root}/${name}`)) addEntry(reader, `${name}/${child}`);
  reader.listedNames.add(name);
}

/**
 * Adds an entry to the listing, and returns it. It is read only once, because its digest belongs to
 * that version.
 */
function addEntry({ root, entries }: Reader, name: string): Entry | undefined {
  const entry = entries.get(name) ?? readEntry(root, name);
  if (entry) entries.set(name, entry);
  return entry;
}

/** Returns the base once it is known which of the pending downloads have reached the target. */
export function settleDownloads(root: string, base: Base): Base {
  const downloads = [...base.pending].filter(([, { receiver }]) => receiver === 'local');
  const updates = downloads.map(([name, { digest, remoteVersion }]): BaseUpdate => {
    const entry = readLocalEntry(root, name);
    if (!entry || readLocalDigest(root, name) !== digest) return { type: 'cancel', name };
    const localVersion = getStableVersion(entry);
    return { type: 'agree', name, state: { digest, localVersion, remoteVersion } };
  });
  return updateBase(base, updates);
}

/** Returns the digest of a local file, or undefined if it is missing or unreadable. */
export function readLocalDigest(root: string, name: string): string | undefined {
  const entry = readLocalEntry(root, name);
  return entry && orUndefined(() => readDigest(root, entry), ignoreInaccessible);
}
