/** Turns the uploads of `reconcile.ts` into a plan for `commit.ts`. This file touches no filesystem. */
import { type BaseUpdate, findRejection } from '../../project/files/base.ts';
import type { Entry } from '../../project/files/entry.ts';
import { listAncestors } from '../../project/files/names.ts';
import { type Conflict, reconcile } from '../../project/files/reconcile.ts';
import type { UploadSides } from '../compare/comparison.ts';
import { type Clocks, planUploadTimes, type UploadTimes } from './remote-times.ts';

/** The changes to make on the node. */
export interface UploadPlan extends UploadTimes {
  /** The node's entries to delete first. Children precede their directory. */
  readonly removals: readonly Entry[];
  /** The files among them that move to the node's trash, because each may be the last copy of a checkpoint. */
  readonly trashed: readonly Entry[];
  /** The files and links to send. */
  readonly files: readonly Entry[];
  /** The names to move into place: each of `files` and `directories`, or the topmost new one above it. */
  readonly moves: readonly string[];
  readonly directories: readonly string[];
  /** The edits that cannot be sent, each with the name on the node that must not be replaced. */
  readonly blocked: readonly { readonly name: string; readonly obstacle: string }[];
  /** The unedited files that the command will see in another version, or not at all. */
  readonly divergedNames: readonly string[];
  /** The updates of the base that need no transfer. */
  readonly updates: readonly BaseUpdate[];
}

/** Plans an upload that destroys nothing which only the workspace has. */
export function planUpload(sides: UploadSides, clocks: Clocks): UploadPlan {
  const { base, local, absentNames, remote } = sides;
  const all = [...listUnsettled(sides), ...absentNames].filter(
    (name) => !sides.unfetchedNames.has(name),
  );
  const withheld = new Set(all.filter((name) => isWithheld(sides, name)));
  const plan = reconcile({
    names: new Set(all.filter((name) => !withheld.has(name))),
    base,
    local: { ...local, pinnedNames: new Set() },
    remote: {
      entries: remote.entries,
      digests: new Map(),
      pinnedNames: new Set([...remote.prunedNames, ...remote.openNames]),
    },
  });

  // A mere directory displaces nothing, such as a link to the node's own data.
  const isFile = (name: string): boolean =>
    (local.entries.get(name)?.kind ?? 'directory') !== 'directory';
  const unsent = [...plan.blockedUploads, ...plan.conflicts].filter(({ name }) => isFile(name));
  const removedNames = plan.localRemovals.map(({ name }) => name);
  const differing = [...withheld, ...removedNames, ...listReplaced(sides, unsent)];
  const files = plan.uploads.filter(({ kind }) => kind !== 'directory');
  const moves = listMoves(plan.uploads, remote.entries, plan.remoteRemovals);
  const changedNames = [...moves, ...plan.remoteRemovals.map(({ name }) => name)];
  return {
    ...planUploadTimes(sides, files, changedNames, clocks),
    removals: plan.remoteRemovals,
    trashed: plan.remoteRemovals.filter((entry) => needsTrash(sides, entry)),
    files,
    moves,
    directories: plan.uploads.filter(({ kind }) => kind === 'directory').map(({ name }) => name),
    blocked: unsent
      .filter(({ name }) => isEdited(sides, name))
      .map(({ name, obstacle }) => ({ name, obstacle: obstacle?.name ?? name })),
    divergedNames: differing.filter(isFile),
    updates: plan.updates,
  };
}

/** Returns the local names, except for the files that are exactly as recorded on both sides. */
function listUnsettled({ base, local, remote }: UploadSides): string[] {
  const names: string[] = [];
  for (const { name, kind, version } of local.entries.values()) {
    const [common, other] = [base.common.get(name), remote.entries.get(name)];
    const isSettled =
      kind === 'file' &&
      version === common?.localVersion &&
      other?.kind === 'file' &&
      other.version === common.remoteVersion;
    if (!isSettled || base.rejected.has(name)) names.push(name);
  }
  return names;
}

/** Returns whether a rejected change must stay for now, because a running command may depend on it. */
function isWithheld(sides: UploadSides, name: string): boolean {
  const { base, remote, isShared } = sides;
  return (
    isShared && !!findRejection(base, name, remote.entries.get(name)) && !isEdited(sides, name)
  );
}

/** Returns whether a removal is that of an included or ignored file. What has been set aside has a local copy. */
function needsTrash({ base, preciousNames }: UploadSides, entry: Entry): boolean {
  const { name, kind } = entry;
  return kind === 'file' && preciousNames.has(name) && !findRejection(base, name, entry);
}

function isEdited({ base, local }: UploadSides, name: string): boolean {
  const [entry, common] = [local.entries.get(name), base.common.get(name)];
  if (!entry || !common) return !entry !== !common;
  return entry.version !== common.localVersion && local.digests.get(name) !== common.digest;
}

/** Returns those of the files that cannot be sent whose remote version is not the common one. */
function listReplaced({ base, remote }: UploadSides, unsent: readonly Conflict[]): string[] {
  return unsent
    .map(({ name }) => name)
    .filter((name) => remote.entries.get(name)?.version !== base.common.get(name)?.remoteVersion);
}

function listMoves(
  uploads: readonly Entry[],
  entries: ReadonlyMap<string, Entry>,
  removals: readonly Entry[],
): string[] {
  const removed = new Set(removals.map(({ name }) => name));
  const isDirectory = (name: string): boolean =>
    !removed.has(name) && entries.get(name)?.kind === 'directory';
  const tops = uploads.flatMap(
    ({ name }) => [...listAncestors(name), name].find((each) => !isDirectory(each)) ?? [],
  );
  return [...new Set(tops)];
}
