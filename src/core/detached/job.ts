/**
 * The record of a detached job, whether `dsh --detach` or `sbatch` has submitted it. A _job_ has one
 * _task_, or as an array one per index. Each time that a task runs is an _attempt_.
 *
 * The job service stores these records, so an incompatible change needs a migration
 * (`src/job-service/database.ts`). Times are in milliseconds since 1970.
 */
import type { AttemptResult, JobServiceRequest, Submission } from '../wire/job-service.ts';
import { parseIndices } from './array-indices.ts';

/** A submitted job. */
export interface Job extends Submission {
  readonly id: number;
  /** The key of the request that submitted the job. */
  readonly key: string;
  readonly submittedMs: number;
  /** How many tasks may run at once, or 0 for all. */
  readonly concurrencyLimit: number;
  /** The submitter's DSH_SOCKET and DSH_SHOW, or empty. */
  readonly daemonSocket: string;
  readonly visibility: string;
  /** Identifies the submitter's sandbox, if it had one (`job-service/sandbox.ts`). */
  readonly sandbox?: string | undefined;
  readonly tasks: Task[];
  /**
   * The request to follow the job. Present in the copy of a job that was handed over to another
   * node.
   */
  readonly source?: JobServiceRequest<'follow'> | undefined;
  /** When such a copy was last known to be current. */
  readonly copiedMs?: number;
  /**
   * The number of tasks in each state, including those that are not listed. It is not stored, but
   * added to the arrays of a listing.
   */
  readonly progress?: Partial<Record<Task['state'], number>> | undefined;
}

/** A task, with the fields of its current attempt. */
export interface Task extends Attempt {
  /**
   * The task's number, which is the job's ID. The tasks of an array have the numbers that follow
   * it.
   */
  readonly number: number;
  readonly index?: number | undefined;
  readonly state: 'pending' | 'running' | 'succeeded' | 'failed' | 'canceled';
  readonly earlierAttempts: readonly Attempt[];
  readonly isHeld?: boolean | undefined;
  /**
   * The state of the retries, set after an attempt was lost or did not start. The counts restart
   * with a rerun.
   */
  readonly retry?: Retry | undefined;
  /** The key of the last request that changed the task. */
  readonly changeKey?: string | undefined;
  readonly logBytes?: number | undefined;
  readonly isLogIncomplete?: boolean | undefined;
  /** Why the task has not started. Not stored, but added to the pending tasks of a listing. */
  readonly pendingReason?: PendingReason;
  /** Which GPUs a running task holds. Only in a copy, because a local job's daemon knows that. */
  readonly gpuIndexes?: readonly number[] | undefined;
}

interface Attempt {
  /** The attempt's supervisor process, until the result is known. */
  readonly supervisor?: (Process & { readonly bootId: string }) | undefined;
  readonly client?: Process | undefined;
  /** The node that an exclusive job has been given. */
  readonly grant?: { readonly node: string; readonly cpus: number } | undefined;
  readonly node?: string | undefined;
  readonly pid?: number | undefined;
  /** The output file of a batch script. */
  readonly outputPath?: string;
  readonly startedMs?: number | undefined;
  readonly disconnectedMs?: number | undefined;
  readonly finishedMs?: number | undefined;
  readonly result?: AttemptResult | undefined;
  /**
   * The attempt's resource usage. While the attempt runs, this is stored only along with other
   * changes.
   */
  usage?: { readonly cpuMs: number; readonly peakMemoryBytes: number } | undefined;
  /** Whether the signal before the time limit has been sent. */
  readonly isWarned?: boolean;
  readonly termination?: TerminationRequest | undefined;
}

interface Process {
  readonly pid: number;
  readonly startTicks: string;
}

interface Retry {
  readonly atMs: number;
  readonly cause: AttemptResult;
  readonly losses: number;
  readonly failedStarts: number;
}

/** A request to end an attempt. */
export interface TerminationRequest {
  readonly cause: 'cancel' | 'timeout' | 'requeue';
  /** The signal that is yet to be sent, or 0. */
  readonly signal: number;
}

/** Why a task has not started. */
export interface PendingReason {
  readonly kind:
    | 'held'
    | 'begin'
    | 'dependency'
    | 'unsatisfiable'
    | 'array-limit'
    | 'error'
    | 'resources'
    | 'priority';
  readonly text: string;
}

/** A task together with its job. */
export interface JobTask {
  readonly job: Job;
  readonly task: Task;
}

/** Returns the job that has the given ID or task number. */
export type JobFinder = (number: number) => Job | undefined;

/** Returns all tasks of the given jobs, in order. */
export function listTasks(jobs: readonly Job[]): JobTask[] {
  return jobs.flatMap((job) => job.tasks.map((task) => ({ job, task })));
}

/** Returns tasks in the order of their submission. */
export function sortByNumber(tasks: readonly JobTask[]): JobTask[] {
  return tasks.toSorted((a, b) => a.task.number - b.task.number);
}

/** Returns the task of a job that has a number. */
export function getTask({ tasks }: Job, number: number): Task {
  return tasks[number - tasks[0]!.number]!;
}

/** Returns whether a task is in a final state. */
export function isTaskFinished({ state }: Task): boolean {
  return state !== 'pending' && state !== 'running';
}

/** Returns a job's ID: `17`, or `newton:17` if it was handed over. */
export function formatId({ id, source }: Job): string {
  return source ? `${source.node}:${id}` : String(id);
}

/** Returns a task's ID: `17`, or `17_3` in an array. */
export function formatTaskId({ job, task }: JobTask): string {
  return task.index === undefined ? formatId(job) : `${formatId(job)}_${task.index}`;
}

/** Returns a file name for the current attempt that no other user or submitting node uses. */
export function formatAttemptName({ job, task }: JobTask): string {
  return `job-${job.key}-${task.number}-${task.earlierAttempts.length}`;
}

/**
 * Matches `17`, `17_3` and `17_[1-5%2]`, and captures the number and the indices. It also captures the
 * end of `17_[1,3,...]`, which is how a long list of pending tasks is shown.
 */
export const JOB_ID_PATTERN = /^(\d{1,15})(?:_\[?([\d,:-]+?)(,\.\.\.)?(?:%\d+)?\]?|_\*)?$/;

/** Returns the tasks that an ID selects. A malformed ID selects none. */
export function findTasks(id: string, findJob: JobFinder): JobTask[] {
  const [, digits, ranges, ellipsis] = JOB_ID_PATTERN.exec(id) ?? [];
  if (digits === undefined) return [];
  const number = Number(digits);
  const job = findJob(number);
  if (!job) return [];

  const isTaskNumber = number !== job.id;
  if (isTaskNumber) return ranges ? [] : [{ job, task: getTask(job, number) }];
  if (!ranges) return listTasks([job]);

  // Most arrays have no gaps, so a long list of IDs needs no search for each one.
  const guess = job.tasks[Number(ranges) - job.tasks[0]!.index!];
  if (guess?.index === Number(ranges) && !ellipsis) return [{ job, task: guess }];
  const indices = new Set(parseIndices(ranges));
  const lastIndex = ellipsis ? Math.max(...indices) : Infinity;
  return job.tasks
    .filter(
      ({ index, state }) => indices.has(index!) || (index! > lastIndex && state === 'pending'),
    )
    .map((task) => ({ job, task }));
}

/** The states in the order in which a task's state decides that of its whole job. */
const STATES_BY_PRECEDENCE = ['running', 'pending', 'failed', 'canceled'] as const;

/** Returns the task whose state is that of its whole job, which has succeeded only if all tasks have. */
export function findDecidingTask<Each extends { readonly state: string }>(
  tasks: readonly Each[],
): Each | undefined {
  const candidates = STATES_BY_PRECEDENCE.map((state) =>
    tasks.find((each) => each.state === state),
  );
  return candidates.find(Boolean) ?? tasks[0];
}
