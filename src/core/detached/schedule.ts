/**
 * Decides which pending tasks compete for nodes. Tasks with the same constraints form a _class_, and
 * start in order. So only the oldest of each class, the _candidates_, need a request in dshd's queue.
 *
 * A plan costs what has changed since the last one. Each pending task is either _ready_, in its
 * class's list, or _parked_ until a time or until one of its witnesses changes (`dependencies.ts`).
 */
import { SortedNumbers } from '../sorted-numbers.ts';
import { DependencyChecker } from './dependencies.ts';
import {
  getTask,
  isTaskFinished,
  type Job,
  type JobFinder,
  type JobTask,
  type PendingReason,
  sortByNumber,
} from './job.ts';

/** What is to be done about the pending tasks. */
export interface Plan {
  /** The tasks that compete for nodes, oldest first. */
  readonly candidates: readonly JobTask[];
  /** The tasks that must finish because their dependency cannot be satisfied. */
  readonly unsatisfiable: readonly JobTask[];
}

/** Why a task could not start even on an idle cluster, and what may change that. */
interface Blocker extends PendingReason {
  readonly untilMs?: number;
  readonly witnesses?: readonly number[];
}

/** The numbers of a job's tasks that are in certain states. */
interface Activity {
  readonly unfinished: Set<number>;
  readonly supervised: Set<number>;
  /** The tasks that wait for a retry. */
  readonly failing: Set<number>;
}

const CANDIDATES_PER_CLASS = 32;
/** The limit on the candidates that are not the first of their class. */
const CANDIDATES_MAX = 512;

/** The unfinished tasks of a job store. */
export class Schedule {
  readonly #sandbox: string | undefined;
  readonly #dependencies: DependencyChecker;
  readonly #activities = new Map<Job, Activity>();
  /** The job of each unfinished task, by task number. */
  readonly #jobs = new Map<number, Job>();
  readonly #supervised = new Set<number>();
  /** The tasks that the next plan must examine. */
  readonly #unexamined = new Set<number>();
  readonly #readyByClass = new Map<string, SortedNumbers>();
  readonly #parkedByWitness = new Map<number, Set<number>>();
  readonly #parkedByTime = new Map<number, Set<number>>();
  readonly #wakeTimesMs = new SortedNumbers();
  /** The latest candidates that had no supervisor, by job. */
  #offered = new Map<Job, JobTask[]>();

  /**
   * Creates an empty schedule.
   *
   * @param sandbox The sandbox in which tasks would start, as in `Job`.
   */
  constructor(findJob: JobFinder, sandbox?: string) {
    this.#dependencies = new DependencyChecker(findJob);
    this.#sandbox = sandbox;
  }

  /** The jobs that have an unfinished task, in no particular order. */
  get unfinishedJobs(): MapIterator<Job> {
    return this.#activities.keys();
  }

  get isEmpty(): boolean {
    return this.#jobs.size === 0;
  }

  /** Returns the tasks that have a supervisor. */
  listSupervised(): JobTask[] {
    return [...this.#supervised].map((number) => this.#get(number)!);
  }

  /** Takes note of a task that is new, has been replaced, or with `isGone` has been deleted. */
  noteChange({ job, task }: JobTask, isGone = isTaskFinished(task)): void {
    const { number } = task;
    const isSupervised = !isGone && task.supervisor !== undefined;
    const activity = this.#activities.getOrInsertComputed(job, createActivity);
    setMembership(activity.unfinished, number, !isGone);
    setMembership(activity.supervised, number, isSupervised);
    setMembership(this.#supervised, number, isSupervised);
    activity.failing.delete(number);
    if (isGone) this.#jobs.delete(number);
    else this.#jobs.set(number, job);
    if (activity.unfinished.size === 0) this.#activities.delete(job);

    this.#dependencies.noteChange(job, activity.unfinished.size === 0);
    this.#removeReady({ job, task });
    this.#unexamined.add(number);
    this.#wake(this.#parkedByWitness, number);
    this.#wake(this.#parkedByWitness, job.id);
  }

  /** Selects the tasks to start next. Each unsatisfiable task is returned once. */
  plan(nowMs: number): Plan {
    this.#wakeDue(nowMs);
    const unsatisfiable: JobTask[] = [];
    const admit = (each: JobTask): boolean => {
      const blocker = this.#findBlocker(each, nowMs);
      if (!blocker) return true;
      this.#park(each, blocker);
      if (blocker.kind === 'unsatisfiable' && each.job.ifUnsatisfiable !== 'pending') {
        unsatisfiable.push(each);
      }
      return false;
    };

    for (const number of this.#unexamined) {
      const each = this.#get(number);
      if (each?.task.state !== 'pending' || each.task.supervisor) continue;
      this.#activities.get(each.job)!.failing.delete(number);
      if (admit(each)) this.#addReady(each);
    }
    this.#unexamined.clear();
    return { candidates: this.#selectCandidates(admit), unsatisfiable };
  }

  /** Returns why a pending task is not a candidate. */
  explain({ job, task }: JobTask, nowMs: number): PendingReason {
    const blocker = this.#findBlocker({ job, task }, nowMs);
    if (blocker) return { kind: blocker.kind, text: blocker.text };
    return this.#countFreeSlots(job) <= (this.#offered.get(job)?.length ?? 0)
      ? { kind: 'array-limit', text: `limited to ${job.concurrencyLimit} at a time` }
      : { kind: 'priority', text: 'waiting for earlier jobs' };
  }

  /**
   * Returns the heads of all classes. A task that has a supervisor stays a candidate in any case.
   *
   * @param admit Checks a ready task again, because a rerun of its prerequisite blocks it anew.
   */
  #selectCandidates(admit: (each: JobTask) => boolean): JobTask[] {
    const starting = this.listSupervised().filter(({ task }) => task.state === 'pending');
    const startingByClass = Map.groupBy(starting, ({ job }) => getClassKey(job));
    const heads = [...this.#readyByClass].map(([key, ready]) =>
      this.#selectHead(
        ready,
        CANDIDATES_PER_CLASS - (startingByClass.get(key)?.length ?? 0),
        admit,
      ),
    );
    const firsts = heads.flatMap((head) => head.slice(0, 1));
    const others = sortByNumber(heads.flatMap((head) => head.slice(1)));
    const offered = [...firsts, ...others.slice(0, CANDIDATES_MAX)];
    this.#offered = Map.groupBy(offered, ({ job }) => job);
    return sortByNumber([...starting, ...offered]);
  }

  #selectHead(ready: SortedNumbers, size: number, admit: (each: JobTask) => boolean): JobTask[] {
    const head: JobTask[] = [];
    let next = ready.findAbove(0);
    while (next !== undefined && head.length < size) {
      const { job, task } = this.#get(next)!;
      const hasSlot = this.#countFreeSlots(job) > head.filter((each) => each.job === job).length;
      // While some tasks of an array cannot start, the others would most likely fail too.
      const isPromising =
        task.retry || this.#activities.get(job)!.failing.size < CANDIDATES_PER_CLASS;
      const skipsJob = !hasSlot || !isPromising;
      if (!skipsJob && admit({ job, task })) head.push({ job, task });
      next = ready.findAbove(skipsJob ? job.tasks.at(-1)!.number : next);
    }
    return head;
  }

  #countFreeSlots(job: Job): number {
    if (job.concurrencyLimit === 0) return Infinity;
    return job.concurrencyLimit - (this.#activities.get(job)?.supervised.size ?? 0);
  }

  #findBlocker({ job, task }: JobTask, nowMs: number): Blocker | undefined {
    const { beginMs = 0, dependency } = job;
    if (task.isHeld) return { kind: 'held', text: 'held' };
    if (job.sandbox !== this.#sandbox) {
      return { kind: 'held', text: 'submitted from another sandbox; run dshctl jobs there' };
    }
    if (beginMs > nowMs) {
      return { kind: 'begin', text: 'waiting for its begin time', untilMs: beginMs };
    }
    if (task.retry && task.retry.atMs > nowMs) {
      const { cause, atMs } = task.retry;
      return { kind: 'error', text: `will retry: ${cause.message}`, untilMs: atMs };
    }
    if (dependency === '') return undefined;

    const { satisfaction, witnesses } = this.#dependencies.check({ job, task });
    if (satisfaction === 'yes') return undefined;
    if (satisfaction === 'never') {
      const text = `the dependency ${dependency} cannot be satisfied`;
      return { kind: 'unsatisfiable', text, witnesses };
    }
    // The most common dependency, a single `afterok:17`, reads as `job 17`.
    const awaited = dependency.replace(/^afterok:(?=\w+$)/, 'job ');
    return { kind: 'dependency', text: `waiting for ${awaited}`, witnesses };
  }

  #park({ job, task }: JobTask, { kind, untilMs, witnesses = [] }: Blocker): void {
    this.#removeReady({ job, task });
    if (kind === 'error') this.#activities.get(job)!.failing.add(task.number);
    for (const witness of witnesses) {
      this.#parkedByWitness.getOrInsertComputed(witness, () => new Set()).add(task.number);
    }
    if (untilMs === undefined) return;
    this.#parkedByTime.getOrInsertComputed(untilMs, () => new Set()).add(task.number);
    this.#wakeTimesMs.add(untilMs);
  }

  #wakeDue(nowMs: number): void {
    for (;;) {
      const timeMs = this.#wakeTimesMs.findAbove(0);
      if (timeMs === undefined || timeMs > nowMs) return;
      this.#wakeTimesMs.delete(timeMs);
      this.#wake(this.#parkedByTime, timeMs);
    }
  }

  /** Has parked tasks examined again. That does no harm to those that have moved on meanwhile. */
  #wake(parked: Map<number, Set<number>>, key: number): void {
    for (const number of parked.get(key) ?? []) this.#unexamined.add(number);
    parked.delete(key);
  }

  #addReady({ job, task }: JobTask): void {
    this.#readyByClass
      .getOrInsertComputed(getClassKey(job), () => new SortedNumbers())
      .add(task.number);
  }

  #removeReady({ job, task }: JobTask): void {
    const ready = this.#readyByClass.get(getClassKey(job));
    ready?.delete(task.number);
    if (ready?.size === 0) this.#readyByClass.delete(getClassKey(job));
  }

  #get(number: number): JobTask | undefined {
    const job = this.#jobs.get(number);
    return job && { job, task: getTask(job, number) };
  }
}

function createActivity(): Activity {
  return { unfinished: new Set(), supervised: new Set(), failing: new Set() };
}

function setMembership(set: Set<number>, number: number, isMember: boolean): void {
  if (isMember) set.add(number);
  else set.delete(number);
}

const classKeys = new WeakMap<Job, string>();

/** Returns a string that is equal for the jobs of one class. */
export function getClassKey(job: Job): string {
  return classKeys.getOrInsertComputed(job, ({ daemonSocket, remoteShell, constraints }) =>
    JSON.stringify([daemonSocket, remoteShell, constraints]),
  );
}
