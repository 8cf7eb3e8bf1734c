/** Fetches the results of handed-over jobs, and deletes what dsh stores, through dshctl. */
import { queryDshctl } from './programs.ts';
import type { ProcessOptions } from './types.ts';

/** The options of `fetchResults`. */
export interface FetchOptions extends ProcessOptions {
  /** The directory to use instead of `dsh-results`. */
  readonly into?: string | undefined;
}

/** The local directory of a job's results. */
export interface FetchedJob {
  readonly id: string;
  readonly directory: string;
  /** The state of the whole job, or `unknown` if its node has lost its record. */
  readonly state: 'pending' | 'running' | 'succeeded' | 'failed' | 'canceled' | 'unknown';
  readonly files: number;
  readonly bytes: number;
}

/** The options of `clean`, which mean the same as those of `dshctl clean`. */
export interface CleanOptions extends ProcessOptions {
  readonly force?: boolean | undefined;
  readonly dryRun?: boolean | undefined;
  /** A duration with a unit, such as `30d`. */
  readonly olderThan?: string | undefined;
}

/** Something that dsh stores. Only `dryRun` and `olderThan` measure it. */
export interface StoredItem {
  readonly kind: 'snapshot' | 'workspace' | 'storage' | 'log' | 'trash';
  readonly name: string;
  readonly isDeleted: boolean;
  readonly bytes?: number;
  readonly usedSecondsAgo?: number;
  readonly isSafe?: boolean;
  /** Why it was kept, or is not safe to delete. */
  readonly reason?: string;
  /** Set if it could not be measured. */
  readonly hasFailed?: true;
}

/**
 * Fetches the results that handed-over jobs have so far. Chained jobs share one entry.
 * @throws A `DshError` if any result has not arrived.
 */
export async function fetchResults(
  jobs: string | readonly string[],
  { into, ...options }: FetchOptions = {},
): Promise<FetchedJob[]> {
  const ids = [jobs].flat();
  if (ids.length === 0) return [];
  const args = [...(into === undefined ? [] : [`--into=${into}`]), '--', ...ids];
  const result = await queryDshctl('fetch', args, options);
  if (result.failure) throw result.failure;
  if (result.stderr) process.emitWarning(result.stderr, 'DshWarning');
  return (result.response as { jobs: FetchedJob[] }).jobs;
}

/**
 * Deletes or lists what `names` names. Without it, selects as `dshctl clean` does, but an empty list
 * selects nothing.
 * @throws A `DshError` if a deletion is refused, after the other items have been handled.
 */
export async function clean(
  names?: string | readonly string[],
  { force, dryRun, olderThan, ...options }: CleanOptions = {},
): Promise<StoredItem[]> {
  if (typeof names === 'object' && names.length === 0) return [];
  const flags = [
    ...(force ? ['--force'] : []),
    ...(dryRun ? ['--dry-run'] : []),
    ...(olderThan === undefined ? [] : [`--older-than=${olderThan}`]),
  ];
  const args = [...flags, '--', ...[names ?? []].flat()];
  const result = await queryDshctl('clean', args, options);
  if (result.failure && !dryRun) throw result.failure;
  return (result.response as { items: StoredItem[] }).items;
}
