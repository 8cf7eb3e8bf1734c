/** Parses and evaluates the conditions of `dsh --after` and `sbatch --dependency`. */
import { SortedNumbers } from '../sorted-numbers.ts';
import { withoutTaskSuffix } from './job-id.ts';
import {
  findTasks,
  isTaskFinished,
  type Job,
  type JobFinder,
  type JobTask,
  type Task,
} from './job.ts';

/** Whether a condition holds now, may hold later, or can never hold. */
type Satisfaction = 'yes' | 'later' | 'never';

/** The state of a dependency. */
export interface Verdict {
  readonly satisfaction: Satisfaction;
  /** The numbers of tasks and the IDs of jobs. The verdict holds until one of these changes. */
  readonly witnesses: readonly number[];
}

interface Condition {
  /** The dependency type, such as `afterok` or `singleton`. */
  readonly kind: string;
  /** The ID of the prerequisite. Empty for `singleton`. */
  readonly jobId: string;
}

/** Evaluates dependencies. It must be told of every job that has changed. */
export class DependencyChecker {
  readonly #findJob: JobFinder;
  /** The verdicts about each prerequisite, by condition, so that an array is not read for each dependent. */
  readonly #verdicts = new WeakMap<Job, Map<string, Verdict>>();
  readonly #unfinishedByName = new Map<string | undefined, SortedNumbers>();

  constructor(findJob: JobFinder) {
    this.#findJob = findJob;
  }

  noteChange(job: Job, isFinished: boolean): void {
    this.#verdicts.delete(job);
    const namesakes = this.#unfinishedByName.getOrInsertComputed(
      job.name,
      () => new SortedNumbers(),
    );
    if (isFinished) namesakes.delete(job.id);
    else namesakes.add(job.id);
    if (namesakes.size === 0) this.#unfinishedByName.delete(job.name);
  }

  check({ job, task }: JobTask): Verdict {
    const verdicts = parseDependency(job.dependency)!.map((condition) =>
      condition.kind === 'singleton' ? this.#checkSingleton(job) : this.#check(condition, task),
    );
    const precedence = job.dependency.includes('?') ? anyOf : allOf;
    const deciding = precedence.find((each) =>
      verdicts.some(({ satisfaction }) => satisfaction === each),
    );
    const witnesses = verdicts.flatMap((verdict) => verdict.witnesses);
    return { satisfaction: deciding ?? 'yes', witnesses };
  }

  #checkSingleton({ id, name }: Job): Verdict {
    const previous = this.#unfinishedByName.get(name)?.findBelow(id);
    return previous === undefined
      ? { satisfaction: 'yes', witnesses: [] }
      : { satisfaction: 'later', witnesses: [previous] };
  }

  #check({ kind, jobId }: Condition, { index }: Task): Verdict {
    const wholeId = withoutTaskSuffix(jobId);
    const job = this.#findJob(Number(wholeId));
    if (!job) return { satisfaction: 'never', witnesses: [] };

    const pairsTasks = kind === 'aftercorr' && index !== undefined && !/_\d/.test(jobId);
    const [partner] = pairsTasks ? findTasks(`${wholeId}_${index}`, () => job) : [];
    if (partner) return evaluate(kind, [partner], partner.task.number);
    return this.#verdicts
      .getOrInsertComputed(job, () => new Map())
      .getOrInsertComputed(`${kind}:${jobId}`, () =>
        evaluate(
          kind,
          findTasks(jobId, () => job),
          job.id,
        ),
      );
  }
}

/**
 * The orders of precedence for combining the results of several conditions. The result that comes
 * first in such a list decides.
 */
const anyOf = ['yes', 'later', 'never'] as const;
const allOf = anyOf.toReversed();

/** Matches `singleton`, or a kind with its job IDs, as in `afterok:1:2_3:4_*`. */
const conditionPattern = /^(singleton|after(any|ok|notok|corr)?(:\d+(_\d+|_\*)?)+)$/;

/**
 * Parses conditions such as `afterok:1:2,singleton`. With `?` as the separator, any one condition
 * suffices. Returns undefined if the text is invalid.
 */
export function parseDependency(text: string): readonly Condition[] | undefined {
  const conditions: Condition[] = [];
  const separator = text.includes('?') ? '?' : ',';
  for (const part of text.split(separator).filter(Boolean)) {
    const impliedKind = conditions.at(-1)?.kind ?? 'afterany';
    const partWithKind = /^\d/.test(part) ? `${impliedKind}:${part}` : part;
    if (!conditionPattern.test(partWithKind)) return undefined;
    const [kind = '', first = '', ...others] = partWithKind.split(':');
    conditions.push(...[first, ...others].map((jobId) => ({ kind, jobId })));
  }
  return conditions;
}

/**
 * Evaluates a condition for its prerequisites. While it waits, one task is witness enough: the last
 * one, because that is the last to start.
 *
 * @param scope The number that stands for all of the prerequisites.
 */
function evaluate(kind: string, prerequisites: readonly JobTask[], scope: number): Verdict {
  const tasks = prerequisites.map(({ task }) => task);
  const awaited = tasks.findLast((task) =>
    kind === 'after' ? task.state === 'pending' : !isTaskFinished(task),
  );
  if (awaited) return { satisfaction: 'later', witnesses: [awaited.number] };
  return { satisfaction: isMet(kind, tasks) ? 'yes' : 'never', witnesses: [scope] };
}

/** Returns whether a condition that has nothing more to wait for holds. */
function isMet(kind: string, tasks: readonly Task[]): boolean {
  if (tasks.length === 0) return false;
  if (kind === 'after' || kind === 'afterany') return true;
  const isOk = tasks.every(({ state }) => state === 'succeeded');
  return kind === 'afternotok' ? !isOk : isOk;
}
