/** Maps the job service's records to Slurm's terms, and reaches the service from any node. */
import { existsSync } from 'node:fs';
import type { Job, Task } from '../core/detached/job.ts';
import { getOutcome, isLost } from '../core/detached/transitions.ts';
import { callJobService } from '../clients/jobs/job-client.ts';
import { findPrivateDirectory, privatePaths } from '../installation/private-directory.ts';

/** What the job service stores for the Slurm commands, in `Submission.batch.options`. */
export interface BatchOptions {
  readonly partition: string;
  readonly account?: string | undefined;
  readonly qos?: string | undefined;
  readonly comment: string;
  /** The script's path and arguments. Empty if the script came from stdin or --wrap. */
  readonly command: readonly string[];
  readonly streams: Streams;
  /** The value of --export. */
  readonly exported: string;
  /** The value of --ntasks. */
  readonly tasks: number;
}

/** The filename patterns of stdin, stdout and stderr, such as `slurm-%j.out`. */
export interface Streams {
  readonly input?: string | undefined;
  readonly output?: string | undefined;
  readonly error?: string | undefined;
  readonly isAppended?: boolean;
}

/** Returns a job's options, or defaults if `dsh --detach` has submitted it. */
export function getBatchOptions({ batch, command }: Job): BatchOptions {
  if (batch) return batch.options as BatchOptions;
  return { partition: 'dsh', comment: '', command: [command], streams: {}, exported: '', tasks: 1 };
}

/** Slurm's job states and their abbreviations. */
export const stateCodes = {
  PENDING: 'PD',
  RUNNING: 'R',
  COMPLETED: 'CD',
  FAILED: 'F',
  CANCELLED: 'CA',
  TIMEOUT: 'TO',
  NODE_FAIL: 'NF',
} as const;

const slurmStates = {
  pending: 'PENDING',
  running: 'RUNNING',
  succeeded: 'COMPLETED',
  canceled: 'CANCELLED',
} as const;

/** Returns Slurm's name for a task's state. */
export function getSlurmState(task: Task): keyof typeof stateCodes {
  if (task.state !== 'failed') return slurmStates[task.state];
  if (getOutcome(task)?.kind === 'timed-out') return 'TIMEOUT';
  return isLost(task.result) ? 'NODE_FAIL' : 'FAILED';
}

/** Returns the exit status and the fatal signal, as Slurm reports them. */
export function getExitCode({
  state,
  node,
  result,
}: Task): readonly [status: number, signal: number] {
  if (!result || (state === 'canceled' && !node)) return [0, 0];
  return result.kind === 'killed' ? [0, result.status - 128] : [result.status, 0];
}

/** Returns the node-local directory of the batch job in which this process runs, if any. */
export function findJobDirectory(): string | undefined {
  const name = process.env['DSH_SLURM_JOB'];
  if (!name) return undefined;
  const parent = findPrivateDirectory(privatePaths.temporary());
  return parent && existsSync(`${parent}/${name}/socket`) ? `${parent}/${name}` : undefined;
}

/** Calls the job service. Inside a batch job, the request takes the job's channel. */
export const callService: typeof callJobService = (request, options) => {
  const directory = findJobDirectory();
  return callJobService(request, { ...options, socketPath: directory && `${directory}/socket` });
};

const DESCRIBE_TIMEOUT_MS = 5000;

/** Returns whether the job service is known to be terminating the task in which this process runs. */
export async function isJobTerminating(): Promise<boolean> {
  const signal = AbortSignal.timeout(DESCRIBE_TIMEOUT_MS);
  const response = await callService({ op: 'describe' }, { signal }).catch(() => undefined);
  return response?.job.tasks[0]!.termination !== undefined;
}
