/** Implements `dshctl clean`, which is the only way in which a snapshot or storage is deleted. */
import { dshctlStatuses } from '../../cli/exit-status.ts';
import { printLines, reportError } from '../../cli/output.ts';
import {
  getReceiverState,
  type HandoverRecord,
  listJobsWith,
  listRemoteSnapshot,
  locateTrash,
  removePart,
  withRecord,
} from '../../handover/caller/records.ts';
import { withSession } from '../../handover/caller/session.ts';
import { findChanges, settleHistory } from '../../project/history.ts';
import type { Entry } from '../../project/listing.ts';
import { formatFetchCommand } from './fetch.ts';
import { isStorageName, removeStorage } from './storage.ts';

/** Deletes the named snapshots and storage, or else all snapshots. Returns 1 if any was kept. */
export async function clean(ids: readonly string[], { force = false }): Promise<number> {
  let status: number = dshctlStatuses.success;
  const names = ids.length > 0 ? ids : [...listJobsWith('record'), ...listJobsWith('removed')];
  for (const name of new Set(names)) {
    try {
      if (isStorageName(name)) await removeStorage(name, force);
      else await cleanJob(name, force);
    } catch (error) {
      status = reportError(error);
    }
  }
  return status;
}

async function cleanJob(id: string, isForced: boolean): Promise<void> {
  const hasTrash = (): boolean => listJobsWith('removed').includes(id);
  if (listJobsWith('record').includes(id) || !hasTrash()) {
    await withRecord(id, (record) => removeSnapshot(record, isForced));
  }
  if (!hasTrash()) return;

  const trash = `the files that ${id} has removed, in ${locateTrash(id)}`;
  if (isForced) removePart(id, 'removed');
  printLines([
    isForced ? `deleted ${trash}` : `kept ${trash} (dshctl clean --force ${id} deletes them)`,
  ]);
}

async function removeSnapshot(record: HandoverRecord, isForced: boolean): Promise<void> {
  const { id, directory } = record;
  await withSession(record, undefined, async (session) => {
    // This comes first, because a job that finishes after the listing may have more results.
    if (await session.call('isInUse', directory)) throw new Error(`job ${id} has not finished`);
    if (!isForced) checkFetched(record, await listRemoteSnapshot(session, record));
    await session.call('remove', directory);
  });
  removePart(id, 'record');
  printLines([`deleted the snapshot of ${id}`]);
}

/** Throws unless one local directory is up to date. The results may not be spread over several. */
function checkFetched(record: HandoverRecord, entries: readonly Entry[]): void {
  const { id, root, fetched } = record;
  const targets = new Set([root, ...fetched.map(({ target }) => target)]);
  const { target, unfetched } = [...targets]
    .map((each) => ({ target: each, unfetched: listUnfetched(record, each, entries) }))
    .sort((one, other) => one.unfetched.length - other.unfetched.length)[0]!;
  if (unfetched.length === 0) return;
  throw new Error(
    `job ${id} has results that are unfetched or have changed locally, such as ${unfetched[0]}; run ${formatFetchCommand(record, target)}, or to discard what that skips, dshctl clean --force ${id}`,
  );
}

function listUnfetched(
  record: HandoverRecord,
  target: string,
  entries: readonly Entry[],
): string[] {
  const history = settleHistory(target, getReceiverState(record, target).history);
  const { changes, removals } = findChanges(target, entries, history);
  // A link holds no data, and one that points out of the project can never be fetched.
  const names = changes.filter(({ kind }) => kind !== 'link').map(({ name }) => name);
  return [...names, ...removals.map((name) => `the removal of ${name}`)];
}
