/** Parses and evaluates the conditions of `dsh --after` and `sbatch --dependency`. */
import { findTasks, isTaskFinished, type Job, type JobFinder, type Task } from './job.ts';

/** Whether a condition holds now, may hold later, or can never hold. */
type Satisfaction = 'yes' | 'later' | 'never';
type Check = (job: Job, task: Task) => Satisfaction;

interface Condition {
  /** The dependency type, such as `afterok` or `singleton`. */
  readonly kind: string;
  /** The ID of the prerequisite. Empty for `singleton`. */
  readonly jobId: string;
}

/**
 * Returns a function that evaluates a task's dependency. It caches its results, so it is valid only
 * until a task changes.
 */
export function createDependencyCheck(unfinishedJobs: readonly Job[], findJob: JobFinder): Check {
  const checksByText = new Map<string, readonly Check[]>();
  const isOldestOfItsName: Check = (job) =>
    unfinishedJobs.find(({ name }) => name === job.name) === job ? 'yes' : 'later';
  const toCheck = (condition: Condition): Check =>
    condition.kind === 'singleton' ? isOldestOfItsName : createCheck(condition, findJob);

  return (job, task) => {
    if (job.dependency === '') return 'yes';
    const checks =
      checksByText.get(job.dependency) ?? parseDependency(job.dependency)!.map(toCheck);
    checksByText.set(job.dependency, checks);
    const results = checks.map((check) => check(job, task));
    const precedence = job.dependency.includes('?') ? anyOf : allOf;
    return precedence.find((each) => results.includes(each)) ?? 'yes';
  };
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

function createCheck({ kind, jobId }: Condition, findJob: JobFinder): Check {
  const prerequisites = findTasks(jobId, findJob).map(({ task }) => task);
  const overall = evaluate(kind, prerequisites);
  if (kind !== 'aftercorr') return () => overall;
  const byIndex = new Map(prerequisites.map((task) => [task.index, evaluate(kind, [task])]));
  return (_, { index }) => byIndex.get(index) ?? overall;
}

function evaluate(kind: string, tasks: readonly Task[]): Satisfaction {
  if (tasks.length === 0) return 'never';
  if (kind === 'after') return tasks.some(({ state }) => state === 'pending') ? 'later' : 'yes';
  if (!tasks.every(isTaskFinished)) return 'later';
  if (kind === 'afterany') return 'yes';
  const isOk = tasks.every(({ state }) => state === 'succeeded');
  if (kind === 'afternotok') return isOk ? 'never' : 'yes';
  return isOk ? 'yes' : 'never';
}
