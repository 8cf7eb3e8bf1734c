/** Implements `dshctl clean`, which is the only way in which a snapshot or storage is deleted. */
import { dshctlStatuses } from '../../cli/exit-status.ts';
import { printLines, reportError } from '../../cli/output.ts';
import { isStorageName, removeStorage } from './storage.ts';
import {
  listChanges,
  listRecords,
  openRecord,
  removeRecord,
} from '../../handover/caller/records.ts';
import { withSession } from '../../handover/caller/session.ts';

/** Deletes the named snapshots and storage, or else all snapshots. Returns 1 if any was kept. */
export async function clean(ids: readonly string[], { force = false }): Promise<number> {
  let status: number = dshctlStatuses.success;
  for (const id of new Set(ids.length > 0 ? ids : listRecords())) {
    try {
      if (isStorageName(id)) await removeStorage(id);
      else await removeSnapshot(id, force);
    } catch (error) {
      status = reportError(error);
    }
  }
  return status;
}

async function removeSnapshot(id: string, isForced: boolean): Promise<void> {
  const record = openRecord(id);
  const { directory } = record;
  await withSession(record, undefined, async (session) => {
    // This comes first, because a job that finishes after the listing may have more results.
    if (await session.call('isInUse', directory)) throw new Error(`job ${id} has not finished`);
    const changes = isForced ? [] : (await listChanges(session, record)).changes;
    // A link holds no data, and one that points out of the project can never be fetched.
    const unfetched = changes.find(({ kind }) => kind !== 'link');
    if (unfetched) {
      throw new Error(
        `job ${id} has unfetched results, such as ${unfetched.name}; run dshctl fetch ${id}, or dshctl clean --force ${id}`,
      );
    }
    await session.call('remove', directory);
  });
  removeRecord(id);
  printLines([`deleted the snapshot of ${id}`]);
}
