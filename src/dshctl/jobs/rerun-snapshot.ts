/** Decides which code a handed-over job runs when it is rerun. */
import { printDiagnostic } from '../../cli/output.ts';
import { parseDependency } from '../../core/detached/dependencies.ts';
import {
  formatJobId,
  type JobId,
  toWholeJob,
  withoutTaskSuffix,
} from '../../core/detached/job-id.ts';
import { formatSuggestion } from '../../core/text/shell-command.ts';
import { hasPart, readRecord, withRecord } from '../../handover/caller/records.ts';
import { listRemoteTasks } from '../../handover/caller/report.ts';
import { withSession } from '../../handover/caller/session.ts';
import { describeEdit, isPartlyUpdated, updateSnapshot } from '../../handover/caller/update.ts';
import type { RemoteTask } from '../../handover/protocol.ts';
import { findSnapshotName, toRecordId } from './record-ids.ts';

/** Throws if a job would run other code than the project now has, or with `frozen` than it had. */
export async function checkCode(id: JobId, { failed = false, frozen = false }): Promise<void> {
  const firstId = await findSnapshot(id);
  if (!firstId) return;
  const record = readRecord(firstId);
  const suggest = (option: string): string =>
    formatSuggestion(['dshctl', 'rerun', ...(failed ? ['--failed'] : []), option, formatJobId(id)]);
  if (isPartlyUpdated(record)) {
    throw new Error(
      `job ${formatJobId(id)}: an update of its files was interrupted; to complete it, run: ${suggest('--update')}`,
    );
  }

  const edit = frozen ? undefined : describeEdit(record);
  if (!edit) return;
  throw new Error(
    `job ${formatJobId(id)}: ${edit}; for the current code, run: ${suggest('--update')}; for the old code, run: ${suggest('--frozen')}`,
  );
}

/**
 * Updates a job's snapshot, if it has one. Returns the jobs that wait for it, directly or not, in the
 * order of their submission.
 *
 * @param updated The tasks of the snapshots that are up to date. Their jobs may already be running again.
 */
export async function updateJob(
  id: JobId,
  updated: Map<string, readonly RemoteTask[]>,
): Promise<JobId[]> {
  const firstId = await findSnapshot(id);
  if (!firstId) return [];
  if (!updated.has(firstId)) updated.set(firstId, await updateChain(firstId));

  const awaited = new Set([toWholeJob(await toRecordId(id)).job]);
  for (const task of updated.get(firstId)!) {
    const conditions = parseDependency(task.dependency) ?? [];
    if (conditions.some(({ jobId }) => awaited.has(withoutTaskSuffix(jobId)))) {
      awaited.add(withoutTaskSuffix(task.id));
    }
  }
  return [...awaited].slice(1).map((job) => ({ node: id.node, job }));
}

function updateChain(firstId: string): Promise<RemoteTask[]> {
  return withRecord(firstId, (record) =>
    withSession(record, printDiagnostic, async (session) => {
      const tasks = await listRemoteTasks(session, record);
      if (tasks.length === 0) {
        throw new Error(`${session.node} has lost its record of ${firstId}; submit a new job`);
      }
      await updateSnapshot(session, record);
      return tasks;
    }),
  );
}

/** Returns the first job of the snapshot that a job runs in, if this machine has handed it over. */
async function findSnapshot(id: JobId): Promise<string | undefined> {
  const firstId = findSnapshotName(await toRecordId(id));
  return hasPart(firstId, 'record') ? firstId : undefined;
}
