/** Submits detached jobs through the dsh client, and queries jobs and nodes through dshctl. */
import type { AttemptResult } from '../core/wire/job-service.ts';
import { formatOptions, splitParameters } from './arguments.ts';
import type { CommandOptions, JobOptions, NodeStatus } from './definitions.generated.ts';
import { type CommandParameters, DshError, type Outcome, type ProcessOptions } from './types.ts';
import { queryDshctl, runNativeProgram } from './programs.ts';

/** The options of `submit`. */
export interface SubmitOptions extends CommandOptions, JobOptions, ProcessOptions {}

/** The options of `wait`. */
export interface WaitOptions extends ProcessOptions {
  /**
   * Whether to reject if a task has failed, which is the default. If false, failed tasks resolve to
   * their results too.
   */
  readonly reject?: boolean | undefined;
}

/** A finished job, or one task of an array, whose ID looks like `41_4`. */
export interface TaskResult extends Outcome {
  readonly id: string;
}

/** Submits a detached job, which outlives this process, and returns its ID. */
export async function submit(
  command: string,
  ...parameters: CommandParameters<SubmitOptions>
): Promise<string> {
  const { argv, options } = splitParameters(command, parameters);
  const { cwd, env, signal, ...flags } = options;
  const args = ['--detach', ...formatOptions(flags), '--', ...argv];

  const client = await runNativeProgram('dsh', args, { cwd, env, signal });
  if (client.exitCode !== 0) throw new DshError('submit', { ...client, kind: 'request-failed' });
  if (client.stderr) process.emitWarning(client.stderr, 'DshWarning');
  return client.stdout;
}

/**
 * Waits for all tasks of the jobs, and returns them in order. An abort leaves them running.
 * @throws A `DshError` for the first task that has failed.
 */
export async function wait(
  jobs: string | readonly string[],
  options: WaitOptions = {},
): Promise<TaskResult[]> {
  type Task = { id: string; state: AttemptResult['kind']; status: number; reason?: string };
  const { reject = true, ...rest } = options;
  const ids = [jobs].flat();
  if (ids.length === 0) return [];

  // The status of dshctl is a job's, so only the JSON counts.
  const { response } = await queryDshctl('wait', ['--', ...ids], rest);
  return (response as { jobs: Task[] }).jobs.map(({ id, state, status: exitCode, reason }) => {
    const task: TaskResult = { id, kind: state === 'unknown' ? 'lost' : state, exitCode, reason };
    if (reject && exitCode !== 0) throw new DshError(`job ${id}`, task);
    return task;
  });
}

/** Lists the nodes of the cluster. Throws a `DshError` with status 3 if there is no cluster. */
export async function listNodes(options: ProcessOptions = {}): Promise<NodeStatus[]> {
  const { response } = await queryDshctl('status', [], options);
  return (response as { nodes: NodeStatus[] }).nodes;
}
