/** Routes an operation on a job to the node from which the job was submitted. */
import { hostname } from 'node:os';
import * as v from 'valibot';
import { validate } from '../../core/schema.ts';
import { TARGET_NODE_VARIABLE } from '../../core/names.ts';
import { parseRemoteJson } from '../../ssh/remote-dshctl.ts';
import { tryQueryDaemon } from '../../clients/daemon/daemon-client.ts';
import { dshctlStatuses, ReportedFailure } from '../../cli/exit-status.ts';
import { runDshctlOn } from '../../ssh/remote-command.ts';
import { groupByHost, type HostGroup, verifyHost } from './followed-jobs.ts';
import { formatJobId, type JobId } from '../../core/detached/job-id.ts';

/** Separates the jobs that were submitted from the local node from those of each other host. */
export async function groupBySubmittingNode(
  ids: readonly JobId[],
): Promise<{ local: JobId[]; remote: HostGroup[] }> {
  const localNode = await findLocalNodeName(ids);
  const { local = [], remote = [] } = Object.groupBy(ids, ({ node = localNode }) =>
    node === localNode ? 'local' : 'remote',
  );
  return { local, remote: await groupByHost(remote) };
}

/**
 * Calls `handleLocal` for the jobs that were submitted from the local node, and then runs
 * `dshctl ARGS NODE:JOB...` once on each other submitting node. Returns the first nonzero exit status.
 */
export async function runOnSubmittingNodes(
  ids: readonly JobId[],
  args: readonly string[],
  handleLocal: (ids: readonly JobId[]) => Promise<number>,
): Promise<number> {
  const { local, remote } = await groupBySubmittingNode(ids);
  const statuses = local.length > 0 ? [await handleLocal(local)] : [];
  for (const group of remote) {
    const host = await verifyHost(group.source);
    statuses.push(await runDshctlOn(host, [...args, ...group.ids.map(formatJobId)]));
  }
  return statuses.find(Boolean) ?? dshctlStatuses.success;
}

/**
 * Runs `dshctl ARGS NODE:JOB... --json` on a host, and returns its status and the `jobs` field of its output.
 *
 * @throws ReportedFailure if the remote dshctl failed. That process has already printed the reason.
 */
export async function queryJobsOn<Job>(
  { source, ids }: HostGroup,
  args: readonly string[],
  jobSchema: v.GenericSchema<Job>,
  cancelSignal?: AbortSignal,
): Promise<{ jobs: readonly Job[]; status: number }> {
  let output = '';
  const collect = (text: string): void => {
    output += text;
  };
  const status = await runDshctlOn(
    await verifyHost(source),
    [...args, ...ids.map(formatJobId), '--json'],
    collect,
    cancelSignal,
  );

  // A failed command may print an empty list.
  const schema = v.object({ jobs: v.pipe(v.array(jobSchema), v.minLength(status === 0 ? 0 : 1)) });
  const response = validate(schema, parseRemoteJson(output));
  if (response.ok) return { jobs: response.value.jobs, status };
  if (status !== 0) throw new ReportedFailure(status);
  throw new Error(`${source.node}: invalid response from dshctl ${args[0]}: ${response.reason}`);
}

/**
 * Returns the local node's name as `queryLocalNodeName` does, but saves the query if no ID names a
 * node.
 */
async function findLocalNodeName(ids: readonly JobId[]): Promise<string> {
  return ids.some(({ node }) => node) ? queryLocalNodeName() : hostname();
}

let localNodeName: Promise<string> | undefined;

/** Returns the local node's name, or the host name if no daemon is running. */
export async function queryLocalNodeName(): Promise<string> {
  const target = process.env[TARGET_NODE_VARIABLE];
  if (target) return target;
  localNodeName ??= tryQueryDaemon((daemon) => daemon.about()).then(
    (about) => about?.node ?? hostname(),
  );
  return await localNodeName;
}
