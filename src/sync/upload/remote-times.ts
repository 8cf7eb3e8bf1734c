/**
 * Applies `timestamps.ts` to an upload. This file touches no filesystem.
 *
 * After a conflict, reverted files need the node's current time, so the node's files that must stay
 * newer are touched too.
 */
import { dirname } from 'node:path';
import { findRejection } from '../../project/files/base.ts';
import { hasSameContents } from '../../project/files/digest.ts';
import type { DirectoryEntry, Entry, FileEntry } from '../../project/files/entry.ts';
import type { UploadSides } from '../compare/comparison.ts';
import {
  type Anchor,
  listAnchors,
  planTimes,
  type TimedCopy,
  type TimePlan,
  toDirectoryCopy,
} from '../compare/timestamps.ts';

/** The times of an upload. A file without an entry keeps its local time. */
export interface UploadTimes extends TimePlan {
  /** The node's files that are not sent, but need a new time to stay in order. */
  readonly touched: readonly Entry[];
  /** The local directories whose time the node needs, once their contents have arrived. */
  readonly retimed: readonly DirectoryEntry[];
}

/** The current time on each side. */
export interface Clocks {
  readonly localNowMs: number;
  readonly remoteNowMs: number;
}

/**
 * The margin before a file counts as dated in the future. Timestamps are coarse, so a file may be
 * dated slightly later than its clock says.
 */
const FUTURE_MARGIN_MS = 2000;

/**
 * Plans the times of the files that are sent, and of the directories.
 *
 * @param changedNames What the upload adds to the node's directories, or removes from them.
 */
export function planUploadTimes(
  sides: UploadSides,
  uploads: readonly Entry[],
  changedNames: readonly string[],
  clocks: Clocks,
): UploadTimes {
  const { base, remote } = sides;
  const files = uploads.filter((entry) => entry.kind === 'file');
  const directories = selectRetimed(sides, changedNames);
  const copies = [...files.map((file) => toCopy(sides, file)), ...directories.map(toDirectoryCopy)];
  // Each distinct time takes a process, and nothing has been built in an empty workspace.
  if (remote.entries.size === 0) {
    const future = copies.filter(({ senderMs }) => senderMs >= clocks.remoteNowMs);
    return { ...planTimes(future, []), touched: [], retimed: directories };
  }

  const all = listAnchors(base, 'local', clocks.localNowMs + FUTURE_MARGIN_MS, (name) =>
    remote.entries.get(name),
  );
  const needsNewTime = createNewTimeCheck(sides, copies, clocks);
  const sentNames = new Set(copies.map(({ name }) => name));
  const moved = all
    .filter(needsNewTime)
    .filter(({ name }) => !sentNames.has(name) && isUnchanged(sides, name))
    .map(({ name, senderMs }) => ({ name, senderMs, hasNewContents: false }));
  const anchors = all.filter((anchor) => !needsNewTime(anchor));
  const movedEntries = moved.map(({ name }) => sides.local.entries.get(name)!);
  return {
    ...planTimes([...moved, ...postdateEdits(sides, copies, moved)], anchors),
    touched: movedEntries
      .filter(({ kind }) => kind === 'file')
      .map(({ name }) => remote.entries.get(name)!),
    retimed: [...directories, ...movedEntries.filter(hasTime)],
  };
}

/** Returns the directories that have changed locally, or whose time the upload itself would change. */
function selectRetimed(
  { base, local }: UploadSides,
  changedNames: readonly string[],
): DirectoryEntry[] {
  const parents = new Set(changedNames.map(dirname));
  const needsTime = ({ name, mtimeMs }: DirectoryEntry): boolean =>
    parents.has(name) || mtimeMs !== base.common.get(name)?.times?.[0];
  return local.entries.values().filter(hasTime).filter(needsTime).toArray();
}

/** Returns whether an entry is a directory whose time is copied. That of an ignored one is not. */
function hasTime(entry: Entry): entry is DirectoryEntry {
  return entry.kind === 'directory' && entry.mtimeMs !== undefined;
}

function toCopy(sides: UploadSides, { name, mtimeMs }: FileEntry): TimedCopy {
  const hasNewContents =
    sides.remote.entries.has(name) && (isEdited(sides, name) || isReverted(sides, name));
  return { name, senderMs: mtimeMs, hasNewContents };
}

/** Returns whether the user has given a file of the base other contents. */
function isEdited({ base, local }: UploadSides, name: string): boolean {
  const [digest, previous] = [local.digests.get(name), base.common.get(name)?.digest];
  return digest !== undefined && previous !== undefined && !hasSameContents(digest, previous);
}

/** Returns whether an upload replaces a change that has been set aside. */
function isReverted({ base, remote }: UploadSides, name: string): boolean {
  const entry = remote.entries.get(name);
  return entry !== undefined && findRejection(base, name, entry) !== undefined;
}

/**
 * Returns a test for the anchors that cannot keep their time on the node. A reverted file gets the
 * current time, so the files that are newer than it must follow. And a file in the node's future would
 * stay newer than every edit.
 */
function createNewTimeCheck(
  sides: UploadSides,
  copies: readonly TimedCopy[],
  { remoteNowMs }: Clocks,
): (anchor: Anchor) => boolean {
  const revertedMs = copies
    .filter(({ name, isDirectory }) => !isDirectory && isReverted(sides, name))
    .reduce((oldest, { senderMs }) => Math.min(oldest, senderMs), Infinity);
  // A running command may have written a file since the node's clock was read.
  const futureMs = sides.isShared ? Infinity : remoteNowMs + FUTURE_MARGIN_MS;
  return ({ senderMs, receiverMs }) => senderMs >= revertedMs || receiverMs > futureMs;
}

/** Returns whether both sides have a file exactly as the base has recorded it, and no writer. */
function isUnchanged({ base, local, remote }: UploadSides, name: string): boolean {
  const { localVersion, remoteVersion } = base.common.get(name)!;
  return (
    local.entries.get(name)?.version === localVersion &&
    remote.entries.get(name)?.version === remoteVersion &&
    !remote.openNames.has(name)
  );
}

/** Makes each edit that has an old time newer than the `moved` files, which may be built from its previous version. */
function postdateEdits(
  sides: UploadSides,
  copies: readonly TimedCopy[],
  moved: readonly TimedCopy[],
): TimedCopy[] {
  const newestMs = moved.reduce((newest, { senderMs }) => Math.max(newest, senderMs), -Infinity);
  return copies.map((copy) =>
    copy.senderMs <= newestMs && isEdited(sides, copy.name)
      ? { ...copy, senderMs: newestMs + 0.001 }
      : copy,
  );
}
