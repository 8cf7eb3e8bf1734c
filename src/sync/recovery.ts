/** Corrects a record for what may have happened since it was saved: a kill, a wipe or a restored disk. */
import { orUndefined } from '../core/result.ts';
import { formatNames } from '../core/text/name-list.ts';
import { settleHistory } from '../project/history.ts';
import { readDigest } from '../project/listing.ts';
import type { Comparison } from './comparison.ts';
import { findExcluded, readLocalEntry } from './file-set.ts';
import { getStableVersion, type SyncRecord, updateState } from './record.ts';
import { isIncluded, isAtOrBelow, readRemoteDigests } from './remote-listing.ts';

/** Makes the record safe to rely on. Does not save it. */
export async function recoverRecord(comparison: Comparison): Promise<void> {
  const { workspace, record, local } = comparison;
  mergeDeliveries(record, local.root);
  // The old files of a disk that was restored or cloned would look like new results.
  if (workspace.previouslyOpenedSeconds < record.openedSeconds) record.files.clear();
  record.openedSeconds = workspace.openedSeconds;

  await settleUploads(comparison);
  forgetWipedFiles(comparison);
  forgetDeletedResults(comparison);
  markForcedFiles(comparison);
  findLocalVersions(record, local.root);
}

/** Moves the deliveries that have taken effect into `files`. */
export function mergeDeliveries(record: SyncRecord, root: string): void {
  const { delivered } = settleHistory(root, { sent: [], delivered: record.deliveries });
  for (const { name, version, digest, isCreated } of delivered) {
    const state = record.files.get(name);
    if (state?.version === version && state.digest === digest) continue;
    record.files.set(name, { version, digest, isCreated });
  }
  record.deliveries = [];
}

/** An upload that has arrived must not be taken for a result. */
async function settleUploads({ workspace, record, remote }: Comparison): Promise<void> {
  const pending = [...record.files].filter(([, state]) => state.pendingDigest !== undefined);
  const changed = pending.flatMap(([name, { version }]) => {
    const entry = remote.entries.get(name);
    return entry && entry.version !== version ? entry : [];
  });
  const files = changed.filter(({ kind }) => kind === 'file');
  const digests = await readRemoteDigests(workspace.shell, files);

  for (const entry of changed) {
    const { name, kind, version } = entry;
    const digest = kind === 'file' ? digests.get(name) : readDigest('', entry);
    if (digest === record.files.get(name)!.pendingDigest) {
      record.files.set(name, { version, digest });
    }
  }
  for (const [name] of pending) updateState(record, name, { pendingDigest: undefined });
}

/**
 * A workspace counts as wiped if it has lost the project's own files and all results. Hidden files do
 * not matter, because `rm -r *` spares them.
 */
function forgetWipedFiles({ record: { files }, remote: { entries } }: Comparison): void {
  const visible = [...files].filter(([name]) => !name.startsWith('.'));
  const hasRemains = visible.some(([name]) => entries.get(name)?.kind === 'file');
  const hadOwnFiles = visible.some(([, { isCreated }]) => !isCreated);
  if (entries.size > 0 && (hasRemains || !hadOwnFiles)) return;
  for (const name of files.keys()) {
    if (!entries.has(name)) files.delete(name);
  }
}

/**
 * An ignored result, such as a checkpoint, has no copy in git. So if the user has deleted or archived
 * it, `--include` fetches it again, instead of deleting the last copy.
 */
function forgetDeletedResults({ record, local, remote, report }: Comparison): void {
  const deleted = [...remote.entries.values()].filter(({ name }) => {
    const { isCreated, divertedTo } = record.files.get(name) ?? {};
    return (
      isCreated &&
      !divertedTo &&
      isIncluded(local.includedNames, name) &&
      !readLocalEntry(local.root, name)
    );
  });
  const names = [...findExcluded({ ...local, includedNames: [] }, remote, deleted)];
  for (const name of names) record.files.delete(name);
  if (names.length === 0) return;
  report(
    'notice',
    `fetching again the ignored results that you have deleted: ${formatNames(names)}; to be rid of them, run rm on the node`,
  );
}

/** Once such a file is deleted, nothing else tells it from one that git has begun to ignore. */
function markForcedFiles({ record, local, remote }: Comparison): void {
  for (const name of local.names) {
    if (!record.files.has(name) || !isAtOrBelow(name, remote.ignoredNames)) continue;
    if (!isIncluded(local.includedNames, name)) updateState(record, name, { isForced: true });
  }
}

/** Records the version of each local file that is not known yet, but has the common contents. */
export function findLocalVersions(record: SyncRecord, root: string): void {
  for (const [name, { digest, localVersion }] of record.files) {
    if (digest === undefined || localVersion !== undefined) continue;
    const entry = readLocalEntry(root, name);
    if (entry && orUndefined(() => readDigest(root, entry)) === digest) {
      updateState(record, name, { localVersion: getStableVersion(entry) });
    }
  }
}
