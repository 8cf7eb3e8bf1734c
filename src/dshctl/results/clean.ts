/** Implements `dshctl clean`, which is the only way in which a snapshot, a log or storage is deleted. */
import { dshctlStatuses } from '../../cli/exit-status.ts';
import { printDiagnostic, printLines, reportError } from '../../cli/output.ts';
import { callJobService } from '../../clients/jobs/job-client.ts';
import { checkCommits } from '../../handover/caller/commits.ts';
import type { HandoverRecord } from '../../handover/caller/record-format.ts';
import {
  findFirstJob,
  hasPart,
  listChain,
  listJobsWith,
  locateTrash,
  removePart,
  withRecord,
} from '../../handover/caller/records.ts';
import { listResults, loadBase } from '../../handover/caller/results.ts';
import { type HandoverSession, withSession } from '../../handover/caller/session.ts';
import { findRemoteChanges } from '../../project/files/base.ts';
import type { Entry } from '../../project/files/entry.ts';
import { removeAbandonedStaging } from '../../project/receive/staging.ts';
import { readLocalDigest } from '../../project/receive/target.ts';
import { parseJobId, withoutTaskSuffix } from '../../core/detached/job-id.ts';
import { selectJobNames, selectRecordIds } from '../jobs/record-ids.ts';
import { isStorageName, removeStorage } from './storage.ts';

/** Deletes the named snapshots and storage, or else all snapshots. Returns 1 if any was kept. */
export async function clean(args: readonly string[], { force = false }): Promise<number> {
  const candidates = args.filter(isStorageName);
  // Storage can be deleted even if the job service has failed.
  const jobNames = await selectJobNames(candidates).catch(() => new Set<string>());
  const storage = candidates.filter((each) => !jobNames.has(each));
  const jobs = await selectRecordIds(args.filter((each) => !storage.includes(each)));
  const ids = [...jobs, ...storage];
  let status: number = dshctlStatuses.success;
  const names = ids.length > 0 ? ids : [...listJobsWith('record'), ...listJobsWith('removed')];
  for (const name of new Set(names.map(findFirstJob))) {
    try {
      if (storage.includes(name)) await removeStorage(name, force);
      else if (isLocalJob(name)) await deleteLocalJob(name);
      else await cleanChain(name, force ? names : []);
    } catch (error) {
      status = reportError(error);
    }
  }
  return status;
}

function isLocalJob(id: string): boolean {
  return parseJobId(id)?.node === undefined;
}

async function deleteLocalJob(id: string): Promise<void> {
  if (withoutTaskSuffix(id) !== id) throw new Error(`${id} is a task; name its whole array`);
  await callJobService({ op: 'delete', id });
  printLines([`deleted job ${id} and its log`]);
}

/**
 * Deletes the snapshot of a job and of those that share it.
 *
 * @param forcedIds The jobs whose results may be discarded.
 */
async function cleanChain(id: string, forcedIds: readonly string[]): Promise<void> {
  // This precedes the removal of the record, which also ends the chain.
  const deletesTrash = isForced(listChain(id), forcedIds);
  const hasTrash = (): boolean => hasPart(id, 'removed');
  if (hasPart(id, 'record') || !hasTrash()) {
    await withRecord(id, (record) => removeSnapshot(record, forcedIds));
  }
  if (!hasTrash()) return;

  const trash = `the files that ${id} has removed or made smaller, in ${locateTrash(id)}`;
  if (deletesTrash) removePart(id, 'removed');
  printLines([
    deletesTrash ? `deleted ${trash}` : `kept ${trash} (dshctl clean --force ${id} deletes them)`,
  ]);
}

/** Returns whether `--force` names a whole chain. Discarding an evaluation must not discard its training. */
function isForced(chain: readonly string[], forcedIds: readonly string[]): boolean {
  return chain.every((id) => forcedIds.includes(id));
}

async function removeSnapshot(record: HandoverRecord, forcedIds: readonly string[]): Promise<void> {
  const { id, directory } = record;
  const chain = listChain(id);
  await withSession(record, printDiagnostic, async (session) => {
    // This comes first, because a job that finishes after the listing may have more results.
    if (await session.call('isInUse', directory)) {
      const job = chain.length > 1 ? `one of the jobs ${chain.join(', ')}` : `job ${id}`;
      throw new Error(
        `cannot delete the snapshot, because ${job} has not finished; wait for it or cancel it first`,
      );
    }
    const loss = isForced(chain, forcedIds) ? undefined : await describeLoss(session, record);
    if (loss) {
      const command = `dshctl clean --force ${chain.join(' ')}`;
      throw new Error(`${loss}; to delete the snapshot anyway, run ${command}`);
    }
    await session.call('remove', directory);
  });
  await callJobService({ op: 'erase', ids: chain });
  // No fetch can resume from what an interrupted one has left.
  if (record.results) removeAbandonedStaging(record.results.path);
  removePart(id, 'record');
  printLines([`deleted the snapshot of ${chain.join(', ')}`]);
}

/** Describes the work that only the snapshot has, if there is any. */
async function describeLoss(
  session: HandoverSession,
  record: HandoverRecord,
): Promise<string | undefined> {
  const { entries } = await listResults(session, record);
  return describeMissingFiles(record, entries) ?? (await checkCommits(session, record))?.message;
}

function describeMissingFiles(
  { id, results }: HandoverRecord,
  entries: readonly Entry[],
): string | undefined {
  // Before the first fetch, the base is empty, so no local path is read.
  const path = results?.path ?? '';
  const { base } = loadBase(path, results?.base, entries);
  const { changes, removals } = findRemoteChanges(base, entries);
  // A link holds no data.
  const change =
    changes.find(({ kind }) => kind === 'file' || kind === 'other') ??
    changes.find(({ kind }) => kind === 'directory');
  const missing = change?.name ?? (removals[0] && `the removal of ${removals[0]}`);
  if (missing) {
    return `job ${id} has results without a local copy, such as ${missing}; run dshctl fetch ${id}`;
  }

  const files = new Set(entries.filter(({ kind }) => kind === 'file').map(({ name }) => name));
  const edited = [...base.common].find(
    ([name, { digest }]) => files.has(name) && readLocalDigest(path, name) !== digest,
  );
  return edited && `${path}/${edited[0]} has changed since it was fetched from ${id}`;
}
