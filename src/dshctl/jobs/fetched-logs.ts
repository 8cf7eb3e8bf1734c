/** Finds the logs that `dshctl fetch` has copied, for a job whose node is gone. */
import { formatJobId, type JobId, toWholeJob } from '../../core/detached/job-id.ts';
import { orUndefined } from '../../core/result.ts';
import { findFirstJob, hasPart, readRecord, toFileName } from '../../handover/caller/records.ts';
import { type JobReport, listFetchedLog, readReport } from '../../handover/caller/report.ts';
import { RESULTS_PARENT_NAME } from '../../project/copy/results-directory.ts';
import { findProjectRoot } from '../../project/copy/root.ts';

/** The fetched logs of the tasks that an ID selects. */
export interface FetchedLogs {
  readonly fetchedAt: string;
  readonly tasks: readonly (JobReport['tasks'][number] & { readonly paths: readonly string[] })[];
}

/** Returns the logs of a handed-over job or one of its tasks, if they have been fetched. */
export function findFetchedLogs({ node, job }: JobId): FetchedLogs | undefined {
  const directory = orUndefined(() => locateResults(formatJobId(toWholeJob({ node, job }))));
  const report = directory === undefined ? undefined : readReport(directory);
  const tasks = (report?.tasks ?? [])
    .filter(({ id }) => id === `${node}:${job}` || id.startsWith(`${node}:${job}_`))
    .map((task) => {
      return { ...task, paths: listFetchedLog(directory!, task.id.slice(`${node}:`.length)) };
    });
  return tasks.length > 0 ? { fetchedAt: report!.fetchedAt, tasks } : undefined;
}

/** Returns a job's results directory. After `dshctl clean`, only the default one can be found. */
function locateResults(id: string): string | undefined {
  const firstId = findFirstJob(id);
  if (hasPart(firstId, 'record')) return readRecord(firstId).results?.path;
  return `${findProjectRoot()}/${RESULTS_PARENT_NAME}/${toFileName(id)}`;
}
