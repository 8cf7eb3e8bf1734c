/** Selects and lists tasks. */
import type { Writable } from 'node:stream';
import {
  findTasks,
  isTaskFinished,
  type Job,
  type JobTask,
  listTasks,
  type PendingReason,
  sortByNumber,
  type Task,
} from '../core/detached/job.ts';
import type { JobServiceRequest } from '../core/wire/job-service.ts';
import { type Service, waitForCycle } from './service-state.ts';

type Query = Omit<JobServiceRequest<'list'>, 'op'>;

/**
 * Returns the jobs that a `list` request selects, by ID, with the reasons of their pending tasks.
 *
 * @param freshSinceMs Includes the followed jobs. In older copies, unfinished tasks are disconnected.
 */
export function queryJobs(service: Service, query: Query, freshSinceMs = 0): Job[] {
  const selected = selectByQuery(service, query, freshSinceMs > 0);
  const jobs = new Map<Job, Job>();
  for (const { job, task } of sortByNumber(selected)) {
    // A listing may go to a remote node, which must not get the local environment.
    const source = job.source && { ...job.source, environment: [] };
    if (!jobs.has(job)) jobs.set(job, { ...job, source, tasks: [], progress: countTasks(job) });
    jobs.get(job)!.tasks.push(annotate(service, { job, task }, freshSinceMs));
  }
  return [...jobs.values()];
}

function selectByQuery(service: Service, query: Query, hasCopies: boolean): JobTask[] {
  const { store } = service;
  if (query.names) return selectNamed(service, query.names, query.ids ?? []);
  if (query.isLatest) return listTasks([...store.listLatest(), ...store.copies.values()]);
  if (query.ids) return selectTasks(service, query.ids);
  if (query.shells) return listTasks(store.listUnacknowledged(query.shells));
  return selectRecent(service, query, hasCopies ? store.copies.values() : []);
}

function selectNamed(
  { store }: Service,
  names: readonly string[],
  ids: readonly string[],
): JobTask[] {
  const identified = ids.flatMap((id) => findTasks(id, store.find)[0]?.job ?? []);
  return listTasks([...new Set([...identified, ...store.listNamed(names)])]);
}

function annotate(service: Service, { job, task }: JobTask, freshSinceMs: number): Task {
  if (job.source && job.copiedMs! < freshSinceMs && !isTaskFinished(task)) {
    return { ...task, disconnectedMs: job.copiedMs };
  }
  if (job.source || task.state !== 'pending') return task;

  const dispatch = service.dispatches.get(task.number);
  if (!dispatch) {
    const pendingReason: PendingReason = service.diskProblem
      ? { kind: 'error', text: service.diskProblem }
      : service.store.schedule.explain({ job, task }, Date.now());
    return { ...task, pendingReason };
  }
  const kind = dispatch.state === 'refused' ? 'error' : 'resources';
  return { ...task, pendingReason: { kind, text: dispatch.reason } };
}

function countTasks({ array, tasks }: Job): Job['progress'] {
  if (array === undefined) return undefined;
  const counts: Job['progress'] = {};
  for (const { state } of tasks) counts[state] = (counts[state] ?? 0) + 1;
  return counts;
}

/** Returns the tasks that the IDs select, each only once. */
export function selectTasks({ store }: Service, ids: readonly string[]): JobTask[] {
  const tasks = ids.flatMap((id) => findTasks(id, store.find));
  if (ids.length === 1) return tasks;
  const byTask = new Map(tasks.map((each) => [each.task, each]));
  return [...byTask.values()];
}

function selectRecent({ store }: Service, query: Query, copies: Iterable<Job>): JobTask[] {
  const { sinceMs = Number.MAX_SAFE_INTEGER, limit } = query;
  const own = new Set([...store.listUnfinished(), ...store.listFinished(sinceMs, limit)]);
  const tasks = listTasks([...own, ...copies]);
  const finished = tasks
    .filter(({ task }) => isTaskFinished(task) && task.finishedMs! >= sinceMs)
    .toSorted((a, b) => b.task.finishedMs! - a.task.finishedMs!);
  return [...tasks.filter(({ task }) => !isTaskFinished(task)), ...finished.slice(0, limit)];
}

/** Handles a `wait` request. */
export async function waitForJobs(
  service: Service,
  client: Writable,
  { ids, until }: JobServiceRequest<'wait'>,
): Promise<Job[]> {
  const isWaiting = ({ task }: JobTask): boolean =>
    until === 'started' ? task.state === 'pending' : !isTaskFinished(task);
  // Most cycles then check one task instead of thousands. The newest is the last to start.
  let last: JobTask | undefined;
  await waitForCycle(service, client, () => {
    if (last && selectTasks(service, [String(last.task.number)]).some(isWaiting)) return false;
    last = sortByNumber(selectTasks(service, ids)).findLast(isWaiting);
    return last === undefined;
  });
  return queryJobs(service, { ids });
}
