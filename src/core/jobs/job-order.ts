/** The order in which every view lists jobs, and the estimated queue positions of pending jobs. */
import type { JobReport } from '../wire/control-report.ts';
import { isFinished, isForeground } from './job-state.ts';

/**
 * Sorts jobs and assigns their `position`. Running jobs come first, then the GPU queue, the CPU
 * queue, blocked jobs, and finished jobs with the latest first.
 */
export function orderJobs<Job extends JobReport>(reports: readonly Job[]): Job[] {
  const jobs = reports.map((job) => (job.position ? { ...job, position: undefined } : job));
  const unfinished = sortBySubmission(jobs.filter((job) => !isFinished(job)));
  const running = unfinished.filter(({ state }) => state === 'running');
  const pending = unfinished.filter(({ state }) => state === 'pending');
  const gpuQueue = pending.filter(({ isBlocked, gpus }) => !isBlocked && gpus);
  const cpuQueue = pending.filter(({ isBlocked, gpus }) => !isBlocked && !gpus);
  return [
    ...running,
    ...assignPositions(sortByFairShare(gpuQueue, running, 'gpus')),
    ...assignPositions(sortByFairShare(cpuQueue, running, 'cpus')),
    ...pending.filter(({ isBlocked }) => isBlocked),
    ...jobs
      .filter(isFinished)
      .toSorted((a, b) => (a.finishedSecondsAgo ?? 0) - (b.finishedSecondsAgo ?? 0)),
  ];
}

/** Captures the node, the number and the first task of an ID such as `f17` or `newton:41_[5-99]`. */
const idPattern = /^(.*:)?f?(\d+)\D*(\d*)/;

/**
 * Sorts jobs by age, oldest first. The ages of detached jobs are imprecise, so such a job never
 * counts as older than a job of the same job store with a lower ID.
 */
function sortBySubmission<Job extends JobReport>(jobs: readonly Job[]): Job[] {
  const entries = jobs.map((job) => {
    const [, node = '', number = 0, task = 0] = idPattern.exec(job.id) ?? [];
    const store = `${job.user}/${node}`;
    return { job, store, number: Number(number), task: Number(task), age: job.placedSecondsAgo };
  });
  entries.sort((a, b) => a.number - b.number || a.task - b.task);

  const lastAges = new Map<string, number>();
  for (const entry of entries.filter(({ job }) => !isForeground(job))) {
    entry.age = Math.min(entry.age, lastAges.get(entry.store) ?? Infinity);
    lastAges.set(entry.store, entry.age);
  }
  return entries.toSorted((a, b) => b.age - a.age).map(({ job }) => job);
}

interface QueueEntry<Job> {
  readonly job: Job;
  /** How much of the resource the user holds once their earlier jobs have started. */
  readonly held: number;
  /** How much of the resource each task needs. */
  readonly size: number;
  readonly tasks: number;
}

/** Sorts a queue so that the user who holds least goes next. Ties keep their order. */
function sortByFairShare<Job extends JobReport>(
  queue: readonly Job[],
  running: readonly Job[],
  resource: 'cpus' | 'gpus',
): QueueEntry<Job>[] {
  const heldByUser = new Map<string, number>();
  const entries = [...running, ...queue].map((job) => {
    const { user, [resource]: size = 0, taskCount: tasks = 1 } = job;
    const held = heldByUser.get(user) ?? 0;
    heldByUser.set(user, held + size * tasks);
    return { job, held, size, tasks };
  });
  return entries.slice(running.length).toSorted((a, b) => a.held - b.held);
}

/**
 * The most arrays between whose tasks other jobs are positioned, which bounds the work per job. Any
 * further arrays count in full toward later positions.
 */
const INTERLEAVED_ARRAYS_MAX = 32;

/** Numbers a queue from 1. Other users' jobs start between the tasks of an array. */
function assignPositions<Job>(queue: readonly QueueEntry<Job>[]): Job[] {
  let listedTasks = 0;
  let arrays: QueueEntry<Job>[] = [];
  const jobs: Job[] = [];
  for (const entry of queue) {
    const countOvertaken = ({ held, size, tasks }: QueueEntry<Job>): number =>
      tasks - 1 - Math.floor((entry.held - held) / size);
    arrays = arrays.filter((array) => countOvertaken(array) > 0);
    const overtakenTasks = arrays.reduce((sum, array) => sum + countOvertaken(array), 0);
    jobs.push({ ...entry.job, position: listedTasks - overtakenTasks + 1 });

    listedTasks += entry.tasks;
    if (arrays.length < INTERLEAVED_ARRAYS_MAX) arrays.push(entry);
  }
  return jobs;
}
