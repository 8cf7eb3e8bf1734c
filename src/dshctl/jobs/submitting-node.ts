/** Routes an operation on a job to the node from which the job was submitted. */
import { hostname } from 'node:os';
import * as v from 'valibot';
import { validate } from '../../core/schema.ts';
import { connectDaemon } from '../../system/control-client.ts';
import { ReportedFailure } from '../exit-status.ts';
import { parseAnswer, runDshctlOn } from '../remote-command.ts';
import type { JobId } from './job-id.ts';

/**
 * Handles the jobs in order. Calls `handleLocal` for a job of the local node, and runs
 * `dshctl ARGS JOB` on the node of any other. Returns the first exit status that is not 0.
 */
export async function onNodesOf(
  ids: readonly JobId[],
  args: readonly string[],
  handleLocal: (job: string, localNode: string) => Promise<number>,
): Promise<number> {
  const localNode = await findLocalNodeName();
  let firstFailure = 0;
  for (const { node = localNode, job } of ids) {
    const status = await (node === localNode
      ? handleLocal(job, localNode)
      : runDshctlOn(node, [...args, job]));
    firstFailure ||= status;
  }
  return firstFailure;
}

/**
 * Runs `dshctl ARGS --json` on another node, and returns its `jobs`. If it prints none, it has
 * reported the reason on stderr, and this throws a ReportedFailure.
 */
export async function queryJobsOn<Job>(
  node: string,
  args: readonly string[],
  jobSchema: v.GenericSchema<Job>,
): Promise<readonly Job[]> {
  let output = '';
  const status = await runDshctlOn(node, [...args, '--json'], (text) => (output += text));
  const schema = v.object({ jobs: v.pipe(v.array(jobSchema), v.nonEmpty()) });
  const response = validate(schema, parseAnswer(output));
  if (response.ok) return response.value.jobs;
  throw status === 0
    ? new Error(`${node}: invalid response from dshctl ${args[0]}: ${response.reason}`)
    : new ReportedFailure(status);
}

/** Returns this machine's node name. Without a daemon, job IDs use the host name. */
export async function findLocalNodeName(): Promise<string> {
  const daemon = await connectDaemon();
  const nodes = await daemon?.nodes();
  daemon?.close();
  return nodes?.find(({ self }) => self)?.name ?? hostname();
}
