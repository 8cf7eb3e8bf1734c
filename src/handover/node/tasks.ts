/** Tells the caller about the tasks that run in a snapshot, and offers it their logs. */
import { linkSync, mkdirSync, mkdtempSync } from 'node:fs';
import { callJobService } from '../../clients/jobs/job-client.ts';
import { getLogDirectory, listLogSegments } from '../../clients/jobs/job-log.ts';
import { jobFiles } from '../../clients/jobs/job-service-startup.ts';
import { formatTaskId, type Job, type JobTask, listTasks } from '../../core/detached/job.ts';
import { getOutcome } from '../../core/detached/transitions.ts';
import { isWithin } from '../../core/text/path.ts';
import { privatePaths } from '../../installation/private-directory.ts';
import { removeTree } from '../../os/write-files.ts';
import type { RemoteTask } from '../protocol.ts';

/** Returns the jobs whose working directory is in a snapshot. */
export async function listJobsIn(root: string): Promise<Job[]> {
  const jobs = await callJobService({ op: 'list', sinceMs: 0 });
  return jobs.filter(({ directory }) => isWithin(directory, root));
}

/** Describes each task of those jobs. */
export async function listTasksIn(root: string): Promise<RemoteTask[]> {
  return listTasks(await listJobsIn(root)).map(({ job, task }) => ({
    id: formatTaskId({ job, task }),
    command: job.command,
    dependency: job.dependency,
    node: task.node,
    state: task.state,
    status: getOutcome(task)?.status,
    startedMs: task.startedMs,
    finishedMs: task.finishedMs,
  }));
}

/** Links the logs of those tasks into a directory that lasts as long as this process, for rsync. */
export async function linkLogs(root: string): Promise<{ directory: string; names: string[] }> {
  const tasks = listTasks(await listJobsIn(root));
  if (tasks.length === 0) return { directory: '', names: [] };
  // In a container, only this directory is on the filesystem of the logs.
  const logs = `${privatePaths.jobs()}/${jobFiles.logs}`;
  mkdirSync(logs, { recursive: true, mode: 0o700 });
  const directory = mkdtempSync(`${logs}/fetch-`);
  process.once('exit', () => removeTree(directory));
  return { directory, names: tasks.flatMap((each) => linkLog(each, directory)) };
}

function linkLog(each: JobTask, directory: string): string[] {
  const { number } = each.task;
  return listLogSegments(number).map((segment) => {
    const name = `${formatTaskId(each)}.log${segment > 0 ? `.${segment}` : ''}`;
    linkSync(`${getLogDirectory(number)}/${segment}`, `${directory}/${name}`);
    return name;
  });
}
