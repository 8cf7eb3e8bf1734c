/**
 * Corrects a record for what may have happened since it was saved: a kill, a wipe or a restored
 * disk.
 *
 * A restored workspace empties the base, and a wiped one loses the missing names, which makes them
 * new local files. The node's marker shows a wipe, and the time of its lock file shows a restore.
 * Removals count only while the record has a command whose results have not been fetched.
 */
import {
  type BaseUpdate,
  findRejection,
  findRemoteChanges,
  forgetNames,
  parseBase,
} from '../../project/files/base.ts';
import { readDigest } from '../../project/files/digest.ts';
import { parseFileVersion } from '../../project/files/entry.ts';
import { readLocalEntry } from '../../project/files/listing.ts';
import { settleDownloads } from '../../project/receive/target.ts';
import type { Comparison } from './comparison.ts';
import { migrateIgnoredRemovals, migrateRemovals } from './migration.ts';
import { applyUpdates, saveRecord, type SyncRecord } from '../state/record.ts';
import { readRemoteDigests } from '../node/remote-listing.ts';
import type { Workspace } from '../node/workspace.ts';

/** Discards the base if the workspace was restored or cloned. Its old files would look like results. */
export function detectRestore(record: SyncRecord, workspace: Workspace): void {
  const isRestored = workspace.previouslyOpenedSeconds < record.openedSeconds;
  record.openedSeconds = workspace.openedSeconds;
  if (!isRestored) return;
  record.base = parseBase();
  record.resultNames = undefined;
  record.isRestored = true;
  // Opening the workspace has erased the evidence.
  saveRecord(record);
}

/** Makes the record safe to rely on. Does not save it. */
export async function recoverRecord(comparison: Comparison): Promise<void> {
  const { record, local } = comparison;
  record.base = settleDownloads(local.root, record.base);
  await settleUploads(comparison);
  expireRejections(comparison);
  rejectCrashedFiles(comparison);
  migrateRemovals(comparison);
  forgetWipedFiles(comparison);
  forgetDeletedOpenFiles(comparison);
  forgetDeletedLeftOutFiles(comparison);
  migrateIgnoredRemovals(comparison);
}

/** Finds out which pending uploads have arrived, so that none is taken for a result. */
async function settleUploads({ workspace, record, remote }: Comparison): Promise<void> {
  const { pending, common } = record.base;
  const changed = [...pending.keys()]
    .flatMap((name) => remote.entries.get(name) ?? [])
    .filter(({ name, version }) => version !== common.get(name)?.remoteVersion);
  const files = changed.filter(({ kind }) => kind === 'file');
  const digests = await readRemoteDigests(workspace.shell, files);

  const arrivals = changed.flatMap((entry): BaseUpdate[] => {
    const { name, kind, version: remoteVersion } = entry;
    const digest = kind === 'file' ? digests.get(name) : readDigest('', entry);
    if (digest !== pending.get(name)!.digest) return [];
    return [{ type: 'agree', name, state: { digest, remoteVersion } }];
  });
  const cancellations = [...pending.keys()].map((name) => ({ type: 'cancel' as const, name }));
  applyUpdates(record, [...cancellations, ...arrivals]);
}

function expireRejections({ record, remote }: Comparison): void {
  const outdated = [...record.base.rejected.keys()].filter(
    (name) => !findRejection(record.base, name, remote.entries.get(name)),
  );
  applyUpdates(
    record,
    outdated.map((name) => ({ type: 'expire', name })),
  );
}

/**
 * Finds the uploads that a crash of the node has truncated, so that they are sent again instead of
 * being taken for results. No program changes a size without changing the file's ctime.
 */
function rejectCrashedFiles({ record, remote }: Comparison): void {
  const { changes } = findRemoteChanges(record.base, remote.entries.values());
  const updates = changes.flatMap((entry): BaseUpdate[] => {
    const { name, size, version } = entry;
    const recorded = record.base.common.get(name)?.remoteVersion;
    if (entry.kind !== 'file' || recorded === undefined) return [];
    const { mtimeMs, ctimeMs } = parseFileVersion('find', recorded);
    const isUntouched = entry.mtimeMs === mtimeMs && entry.ctimeMs <= ctimeMs;
    // A writer may truncate a file within the same tick, but then its two times are equal.
    const isDamaged = isUntouched && mtimeMs !== ctimeMs && size < Number.parseInt(recorded, 10);
    const rejection = { remoteVersion: version, reason: 'conflict' } as const;
    return isDamaged ? [{ type: 'reject', name, rejection }] : [];
  });
  applyUpdates(record, updates);
}

/** Forgets the files that a wipe has taken, so that they are sent again instead of being removed locally. */
function forgetWipedFiles({ workspace, record, remote }: Comparison): void {
  if (record.marker === workspace.marker) return;
  record.marker = workspace.marker;
  const lostNames = [...record.base.common.keys()].filter((name) => !remote.entries.has(name));
  applyUpdates(record, forgetNames(lostNames));
}

/** Forgets the local deletion of a file that a command is still writing, so that it arrives again. */
function forgetDeletedOpenFiles({ record, local, remote }: Comparison): void {
  const names = [...remote.openNames].filter(
    (name) => record.base.common.has(name) && !readLocalEntry(local.root, name),
  );
  applyUpdates(record, forgetNames(names));
}

/** Forgets what the user has deleted while it was left out, so that including it fetches those files. */
function forgetDeletedLeftOutFiles({ record, local: { root, filter } }: Comparison): void {
  if (filter.decisions.leftOut.length === 0) return;
  const names = [...record.base.common.keys()].filter(
    (name) => filter.isLeftOut(name) && !readLocalEntry(root, name),
  );
  applyUpdates(record, forgetNames(names));
}
