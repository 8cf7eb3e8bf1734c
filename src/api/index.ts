/** The entry point of the package `dsh-cluster`. */
export { run, type RunOptions, type RunResult } from './run.ts';
export { listNodes, submit, wait } from './cluster.ts';
export type { SubmitOptions, TaskResult, WaitOptions } from './cluster.ts';
export { clean, fetchResults } from './results.ts';
export type { CleanOptions, FetchedJob, FetchOptions, StoredItem } from './results.ts';
export { DshError, type Outcome, type ProcessOptions } from './types.ts';
export type * from './definitions.generated.ts';
export type * from '../core/placement-policy.ts';
