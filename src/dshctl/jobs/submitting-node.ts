/** Routes an operation on a job to the node from which the job was submitted. */
import { hostname } from 'node:os';
import * as v from 'valibot';
import { validate } from '../../core/schema.ts';
import { TARGET_NODE_VARIABLE } from '../../core/names.ts';
import { parseRemoteJson } from '../../ssh/remote-dshctl.ts';
import { tryQueryDaemon } from '../../clients/daemon/daemon-client.ts';
import { ReportedFailure } from '../../cli/exit-status.ts';
import { runDshctlOn } from '../../ssh/remote-command.ts';
import { findJobHost } from './followed-jobs.ts';
import { formatJobId, type JobId } from '../../core/detached/job-id.ts';

/**
 * Handles the jobs in order. For a job that was submitted from the local node, calls `handleLocal`.
 * For any other job, runs `dshctl ARGS NODE:JOB` on the job's submitting node. Returns the first nonzero
 * exit status.
 */
export async function runOnSubmittingNodes(
  ids: readonly JobId[],
  args: readonly string[],
  handleLocal: (id: JobId) => Promise<number>,
): Promise<number> {
  const localNode = await findLocalNodeName(ids);
  let firstNonzeroStatus = 0;
  for (const id of ids) {
    const { node = localNode } = id;
    const status =
      node === localNode
        ? await handleLocal(id)
        : await runDshctlOn(await findJobHost(node, id.job), [...args, formatJobId(id)]);
    firstNonzeroStatus ||= status;
  }
  return firstNonzeroStatus;
}

/**
 * Runs `dshctl ARGS NODE:JOB --json` on a job's remote node, and returns the `jobs` field of its output.
 *
 * @throws ReportedFailure if the remote dshctl failed. That process has already printed the reason.
 */
export async function queryJobsOn<Job>(
  id: JobId,
  args: readonly string[],
  jobSchema: v.GenericSchema<Job>,
  cancelSignal?: AbortSignal,
): Promise<readonly Job[]> {
  let output = '';
  const collect = (text: string): void => {
    output += text;
  };
  const host = await findJobHost(id.node!, id.job);
  const status = await runDshctlOn(
    host,
    [...args, formatJobId(id), '--json'],
    collect,
    cancelSignal,
  );

  // A failed command may print an empty list.
  const schema = v.object({ jobs: v.pipe(v.array(jobSchema), v.minLength(status === 0 ? 0 : 1)) });
  const response = validate(schema, parseRemoteJson(output));
  if (response.ok) return response.value.jobs;
  if (status !== 0) throw new ReportedFailure(status);
  throw new Error(`${id.node}: invalid response from dshctl ${args[0]}: ${response.reason}`);
}

/**
 * Returns the local node's name as `queryLocalNodeName` does, but saves the query if no ID names a
 * node.
 */
export async function findLocalNodeName(ids: readonly JobId[]): Promise<string> {
  return ids.some(({ node }) => node) ? queryLocalNodeName() : hostname();
}

/** Returns the local node's name, or the host name if no daemon is running. */
export async function queryLocalNodeName(): Promise<string> {
  const target = process.env[TARGET_NODE_VARIABLE];
  return target || ((await tryQueryDaemon((daemon) => daemon.about()))?.node ?? hostname());
}
