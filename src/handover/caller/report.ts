/**
 * Makes a results directory explain itself, also after its node is gone:
 *
 *     .dsh/job.json       a `JobReport`
 *     .dsh/logs/ID.log    the output of each task that has printed something
 */
import { mkdirSync } from 'node:fs';
import * as v from 'valibot';
import { findDecidingTask } from '../../core/detached/job.ts';
import type { Infer } from '../../core/schema.ts';
import { listNames, readCache } from '../../os/read-files.ts';
import { replaceFileSync } from '../../os/write-files.ts';
import { receiveFiles } from '../../project/files/rsync.ts';
import { type RemoteTask, remoteTaskSchema } from '../protocol.ts';
import type { HandoverRecord } from './record-format.ts';
import type { HandoverSession } from './session.ts';

/** What dsh reads back of `job.json`. docs/handover.md has all its fields. */
export type JobReport = Infer<typeof reportSchema>;

/** The name of the directory, which no result may take. */
export const REPORT_DIRECTORY_NAME = '.dsh';

const { state } = remoteTaskSchema.entries;
const reportSchema = v.object({
  state,
  fetchedAt: v.string(),
  tasks: v.array(v.object({ id: v.string(), state, status: v.optional(v.number()) })),
});

const logsSchema = v.object({
  directory: v.string(),
  names: v.array(v.pipe(v.string(), v.regex(/^\d+(?:_\d+)?\.log(?:\.\d+)?$/))),
});

/** Returns the tasks of a snapshot's jobs. A node that has lost its job store has none. */
export async function listRemoteTasks(
  session: HandoverSession,
  { directory }: HandoverRecord,
): Promise<RemoteTask[]> {
  return v.parse(v.array(remoteTaskSchema), await session.call('listTasks', directory));
}

/**
 * Fetches the logs, and then writes the report. Without tasks, leaves the earlier ones.
 *
 * @param tasks As they were before the results were listed, so that a finished one has no later file.
 */
export async function saveReport(
  session: HandoverSession,
  record: HandoverRecord,
  tasks: readonly RemoteTask[],
): Promise<void> {
  const { path, isShared } = record.results!;
  if (tasks.length === 0 || isShared) return;
  const directory = `${path}/${REPORT_DIRECTORY_NAME}`;
  const logs = v.parse(logsSchema, await session.call('linkLogs', record.directory));
  mkdirSync(`${directory}/logs`, { recursive: true });
  const files = { names: logs.names, from: logs.directory, to: `${directory}/logs` };
  await receiveFiles(session.peer, files, { bases: [] });
  const text = JSON.stringify(buildReport(record, tasks), undefined, 2);
  replaceFileSync(`${directory}/job.json`, `${text}\n`);
}

function buildReport(record: HandoverRecord, tasks: readonly RemoteTask[]): object {
  const { id, host, isStandalone, commit, updates = [] } = record;
  const formatTime = (ms: number | undefined) => ms && new Date(ms).toISOString();

  function describe(task: RemoteTask): object {
    const { startedMs = Infinity } = task;
    const revision = updates.filter(({ nodeMs }) => nodeMs <= startedMs).length;
    return {
      id: `${host.name}:${task.id}`,
      command: task.command,
      commit: (updates[revision] ? updates[revision].previousCommit : commit) || undefined,
      revision,
      node: task.node && isStandalone ? host.name : task.node,
      state: task.state,
      status: task.status,
      startedAt: formatTime(task.startedMs),
      finishedAt: formatTime(task.finishedMs),
    };
  }

  return {
    id,
    state: findDecidingTask(tasks)!.state,
    fetchedAt: formatTime(Date.now()),
    updates: updates.map(({ nodeMs, names }) => ({ at: formatTime(nodeMs), files: names })),
    tasks: tasks.map(describe),
  };
}

/** Returns the report in a results directory, if it has a valid one. */
export function readReport(path: string): JobReport | undefined {
  return readCache(reportSchema, `${path}/${REPORT_DIRECTORY_NAME}/job.json`);
}

/** Returns the files of a task's fetched log, in order. `taskId` has no node. */
export function listFetchedLog(path: string, taskId: string): string[] {
  const directory = `${path}/${REPORT_DIRECTORY_NAME}/logs`;
  return listNames(directory)
    .filter((name) => name.startsWith(`${taskId}.log`))
    .sort((one, other) => one.length - other.length || one.localeCompare(other))
    .map((name) => `${directory}/${name}`);
}
