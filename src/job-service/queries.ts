/** Selects and lists tasks. */
import type { Writable } from 'node:stream';
import {
  findTasks,
  isFinished,
  type Job,
  type JobTask,
  listTasks,
  type PendingReason,
  type Task,
} from '../core/detached/job.ts';
import type { JobRequest } from '../core/wire/job-service.ts';
import { type Service, waitForCycle } from './service-state.ts';

/** Returns the jobs that a `list` request selects, by ID, with the reasons of their pending tasks. */
export function listJobs(
  service: Service,
  { ids, sinceMs, limit }: Omit<JobRequest<'list'>, 'op'>,
): Job[] {
  const selected = ids ? selectTasks(service, ids) : selectRecentTasks(service, sinceMs, limit);
  const jobs: Job[] = [];
  for (const { job, task } of selected.toSorted((a, b) => a.task.number - b.task.number)) {
    if (jobs.at(-1)?.id !== job.id) jobs.push({ ...job, tasks: [], progress: countTasks(job) });
    jobs
      .at(-1)!
      .tasks.push(
        task.state === 'pending' ? { ...task, pendingReason: explain(service, job, task) } : task,
      );
  }
  return jobs;
}

function countTasks({ array, tasks }: Job): Job['progress'] {
  const counts: Job['progress'] = {};
  for (const { state } of tasks) counts[state] = (counts[state] ?? 0) + 1;
  return array === undefined ? undefined : counts;
}

/** Returns the tasks that the IDs select, each only once. */
export function selectTasks({ store }: Service, ids: readonly string[]): JobTask[] {
  const tasks = ids.flatMap((id) => findTasks(id, store.find));
  return ids.length === 1 ? tasks : [...new Map(tasks.map((each) => [each.task, each])).values()];
}

function selectRecentTasks(
  { store }: Service,
  sinceMs = Number.MAX_SAFE_INTEGER,
  limit?: number,
): JobTask[] {
  const tasks = listTasks([
    ...new Set([...store.listUnfinished(), ...store.listFinished(sinceMs, limit)]),
  ]);
  const finished = tasks
    .filter(({ task }) => isFinished(task) && task.finishedMs! >= sinceMs)
    .toSorted((a, b) => b.task.finishedMs! - a.task.finishedMs!);
  return [...tasks.filter(({ task }) => !isFinished(task)), ...finished.slice(0, limit)];
}

function explain({ dispatches, schedule }: Service, job: Job, task: Task): PendingReason {
  const dispatch = dispatches.get(task.number);
  if (!dispatch) return schedule.explain(job, task);
  return { kind: dispatch.state === 'refused' ? 'error' : 'resources', text: dispatch.reason };
}

/** Handles a `wait` request. */
export async function waitForJobs(
  service: Service,
  client: Writable,
  { ids, until }: JobRequest<'wait'>,
): Promise<Job[]> {
  const isWaiting = ({ task }: JobTask): boolean =>
    until === 'started' ? task.state === 'pending' : !isFinished(task);
  // Most cycles then check one task instead of thousands.
  let last: JobTask | undefined;
  await waitForCycle(service, client, () => {
    if (last && selectTasks(service, [String(last.task.number)]).some(isWaiting)) return false;
    last = selectTasks(service, ids).findLast(isWaiting);
    return last === undefined;
  });
  return listJobs(service, { ids });
}
