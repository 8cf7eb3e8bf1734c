/** Inspects and deletes the snapshots of handed-over jobs, for `dshctl clean`. */
import * as v from 'valibot';
import { printDiagnostic } from '../../cli/output.ts';
import { callJobService } from '../../clients/jobs/job-client.ts';
import { unsigned } from '../../core/schema.ts';
import { formatSuggestion } from '../../core/text/shell-command.ts';
import { checkCommits } from '../../handover/caller/commits.ts';
import type { HandoverRecord } from '../../handover/caller/record-format.ts';
import {
  findFirstJob,
  hasPart,
  listChain,
  listJobsWith,
  locateTrash,
  readRecordTime,
  removePart,
  withRecord,
} from '../../handover/caller/records.ts';
import { listRemoteTasks } from '../../handover/caller/report.ts';
import { listResults, loadBase } from '../../handover/caller/results.ts';
import { type HandoverSession, withSession } from '../../handover/caller/session.ts';
import { findRemoteChanges } from '../../project/files/base.ts';
import type { Entry } from '../../project/files/entry.ts';
import { removeAbandonedStaging } from '../../project/receive/staging.ts';
import { readLocalDigest } from '../../project/receive/target.ts';
import type { Inspection, Removal, StoredItem } from './stored-item.ts';
import { inspectTrash } from './trash.ts';

/** Returns all snapshots, and the trashes of their fetches. */
export function listSnapshots(isForced: boolean): StoredItem[] {
  const ids = [...listJobsWith('record'), ...listJobsWith('removed')];
  return openSnapshots(ids, isForced);
}

/** Returns the snapshots of some jobs, each followed by the trash of its fetches. */
export function openSnapshots(ids: readonly string[], isForced: boolean): StoredItem[] {
  return [...new Set(ids.map(findFirstJob))].flatMap((id) => {
    // Discarding an evaluation must not discard its training.
    const isChainForced = isForced && listChain(id).every((each) => ids.includes(each));
    return openSnapshot(id, isChainForced);
  });
}

function openSnapshot(id: string, isForced: boolean): StoredItem[] {
  const snapshot: StoredItem = {
    kind: 'snapshot',
    name: id,
    inspect: () => withRecord(id, inspectSnapshot),
    remove: () => withRecord(id, (record) => removeSnapshot(record, isForced)),
  };
  if (!hasPart(id, 'removed')) return [snapshot];

  const trash: StoredItem = {
    kind: 'trash',
    name: id,
    inspect: () => inspectTrash(locateTrash(id), `${suggestForce([id])} deletes them`),
    // The trash goes only after its snapshot.
    remove: () => removeTrash(id, isForced && !hasPart(id, 'record')),
  };
  return hasPart(id, 'record') ? [snapshot, trash] : [trash];
}

function removeTrash(id: string, isDeleted: boolean): Removal {
  const trash = `the files that ${id} has removed or made smaller, in ${locateTrash(id)}`;
  if (isDeleted) removePart(id, 'removed');
  const line = isDeleted
    ? `deleted ${trash}`
    : `kept ${trash} (${suggestForce([id])} deletes them)`;
  return { isDeleted, lines: [line] };
}

function suggestForce(ids: readonly string[]): string {
  return formatSuggestion(['dshctl', 'clean', '--force', ...ids]);
}

function inspectSnapshot(record: HandoverRecord): Promise<Inspection> {
  return withSession(record, printDiagnostic, async (session) => {
    const bytes = v.parse(unsigned, await session.call('measure', record.directory));
    const tasks = await listRemoteTasks(session, record);
    const usedMs = tasks.reduce(
      (latest, { finishedMs = Date.now() }) => Math.max(latest, finishedMs),
      readRecordTime(record.id),
    );
    return { bytes, usedMs, obstacle: await findObstacle(session, record, false) };
  });
}

async function removeSnapshot(record: HandoverRecord, isForced: boolean): Promise<Removal> {
  const { id, directory } = record;
  const chain = listChain(id);
  await withSession(record, printDiagnostic, async (session) => {
    const obstacle = await findObstacle(session, record, isForced);
    if (obstacle) throw new Error(obstacle);
    await session.call('remove', directory);
  });
  await callJobService({ op: 'erase', ids: chain });
  // No fetch can resume from what an interrupted one has left.
  if (record.results) removeAbandonedStaging(record.results.path);
  removePart(id, 'record');
  return { isDeleted: true, lines: [`deleted the snapshot of ${chain.join(', ')}`] };
}

async function findObstacle(
  session: HandoverSession,
  record: HandoverRecord,
  isForced: boolean,
): Promise<string | undefined> {
  const chain = listChain(record.id);
  // This comes first, because a job that finishes after the listing may have more results.
  if (await session.call('isInUse', record.directory)) {
    const job = chain.length > 1 ? `one of the jobs ${chain.join(', ')}` : `job ${record.id}`;
    return `cannot delete the snapshot, because ${job} has not finished; wait for it or cancel it first`;
  }
  const loss = isForced ? undefined : await describeLoss(session, record);
  return loss && `${loss}; to delete the snapshot anyway, run ${suggestForce(chain)}`;
}

/** Describes the work that only the snapshot has, if there is any. */
async function describeLoss(
  session: HandoverSession,
  record: HandoverRecord,
): Promise<string | undefined> {
  const results = await listResults(session, record);
  const link = results.lostLink;
  if (link) return `job ${record.id} has made the link ${link}, which cannot be fetched`;
  return (
    describeMissingFiles(record, results.entries) ?? (await checkCommits(session, record))?.message
  );
}

function describeMissingFiles(
  { id, results }: HandoverRecord,
  entries: readonly Entry[],
): string | undefined {
  // Before the first fetch, the base is empty, so no local path is read.
  const path = results?.path ?? '';
  const { base } = loadBase(path, results?.base, entries);
  const { changes, removals } = findRemoteChanges(base, entries);
  const fetchable = changes.filter((each) => !isNeverFetched(each));
  // A link holds no data.
  const change =
    fetchable.find(({ kind }) => kind === 'file') ??
    fetchable.find(({ kind }) => kind === 'directory');
  const missing = change?.name ?? (removals[0] && `the removal of ${removals[0]}`);
  if (missing) {
    return `job ${id} has results without a local copy, such as ${missing}; run dshctl fetch ${id}`;
  }
  const skipped = changes.find(isNeverFetched);
  if (skipped) return `job ${id} has made ${skipped.name}, which cannot be fetched`;

  const files = new Set(entries.filter(({ kind }) => kind === 'file').map(({ name }) => name));
  const edited = [...base.common].find(
    ([name, { digest }]) => files.has(name) && readLocalDigest(path, name) !== digest,
  );
  return edited && `${path}/${edited[0]} has changed since it was fetched from ${id}`;
}

function isNeverFetched({ kind, name }: Entry): boolean {
  return kind === 'other' || name.split('/').includes('.git');
}
