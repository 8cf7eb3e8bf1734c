/** Implements `dshctl down`, which stops the cluster or removes nodes from it. */
import { existsSync } from 'node:fs';
import { parseNodes, removeNodes } from '../../core/cluster/cluster-edits.ts';
import { explainUnknownNode } from '../../core/cluster/cluster.ts';
import { formatTaskId, listTasks } from '../../core/detached/job.ts';
import { callJobService } from '../../clients/jobs/job-client.ts';
import { hasJobFile, resumeJobService } from '../../clients/jobs/job-service-startup.ts';
import { findMembership } from '../../installation/membership.ts';
import { recordUsedHost } from '../../installation/used-hosts.ts';
import { exitError, dshctlStatuses } from '../../cli/exit-status.ts';
import {
  type RemoteShell,
  resolveRemoteShell,
  type ShellOptions,
} from '../../ssh/shell-options.ts';
import { mapWithProgress, type Host } from '../../ssh/remote-command.ts';
import { formatCount } from '../../core/text/quantity.ts';
import { terminateForegroundJobsOn } from '../jobs/kill.ts';
import { print, printLines } from '../../cli/output.ts';
import { readClusterConfig, type ClusterConfig } from '../setup/cluster-config.ts';
import { formatResults } from './host-steps.ts';
import { listMembers } from '../nodes/members.ts';
import { sendInspectOrStop } from './run-setup.ts';
import type { InspectRequest, SetupResponse, StopRequest } from '../setup/protocol.ts';
import { bringUp } from './steps.ts';
import { unpinNodes } from './trust.ts';
import { updateFile } from '../../os/write-files.ts';

interface DownOptions extends ShellOptions {
  readonly force?: boolean;
}

/** Stops dshd on the named nodes, or on all nodes, and returns the exit status. */
export async function down(nodeNames: readonly string[], options: DownOptions): Promise<number> {
  const shell = resolveRemoteShell(options);
  const { path, ...cluster } = readClusterConfig();
  if (cluster.text === '') throw exitError('you have no cluster to stop', dshctlStatuses.failure);
  const members = listMembers(parseNodes(cluster.text, path));
  const leaving = nodeNames.length === 0 ? members : findMembersToRemove(nodeNames, members);

  const responses = await stopAll(cluster, members, leaving, options.force ?? false, shell);
  printLines(formatResponses(responses));
  let hasSucceeded = !responses.some((each) => hasFailed(each) || each.isInOtherCluster);

  const text = removeNodes(cluster.text, nodeNames);
  if (nodeNames.length > 0 && findMembership(process.env)) {
    const hosts = members.filter((member) => !leaving.includes(member));
    const results = await bringUp({
      hosts,
      shell,
      cluster: { ...cluster, text },
      removedNames: nodeNames,
    });
    print(formatResults(results));
    hasSucceeded &&= results.every((result) => result.isDone);
  } else if (nodeNames.length > 0 && existsSync(path)) {
    updateFile(path, text, 0o644);
  }
  return hasSucceeded ? dshctlStatuses.success : dshctlStatuses.failure;
}

function findMembersToRemove(
  nodeNames: readonly string[],
  members: readonly Host[],
): readonly Host[] {
  return nodeNames.map((nodeName) => {
    const found = members.find(({ name }) => name === nodeName);
    if (found?.isLocal) {
      const reason = `${nodeName} is the local node; run dshctl down ${nodeName} on another node`;
      throw exitError(reason, dshctlStatuses.usage);
    }
    if (found) return found;
    const names = members.map(({ name }) => name);
    throw exitError(explainUnknownNode(nodeName, names), dshctlStatuses.usage);
  });
}

interface NodeResponse extends SetupResponse {
  readonly member: Host;
  /** Why the request failed. */
  readonly reason?: string;
}

/**
 * Stops dshd on the members that are leaving.
 *
 * @throws If detached jobs are running and `isForced` is false. Nothing is stopped in that case.
 */
async function stopAll(
  { id: clusterId, isSystem, port }: ClusterConfig,
  members: readonly Host[],
  leaving: readonly Host[],
  isForced: boolean,
  shell: RemoteShell,
): Promise<readonly NodeResponse[]> {
  const localNode = members[0]!.name;
  await resumeJobService();
  const all = await sendToAll(members, shell, () => ({
    op: 'inspect',
    clusterId,
    requestingNode: localNode,
  }));
  const inspected = all.filter(({ member }) => leaving.includes(member));
  if (!isForced) refuseToKillJobs(await listAffectedJobs(inspected, localNode));

  unpinNodes(leaving);
  // A poll would install dsh again.
  const nodes = leaving.map(({ name }) => name);
  if (hasJobFile('socket')) await callJobService({ op: 'unfollow', nodes });
  const unreachable = inspected.filter(hasFailed);
  await recordForUninstall(unreachable, clusterId, shell);
  await cancelLocalJobsOn(unreachable);

  // The members that stay have transports on the leaving ones too.
  const transports = all.filter(canStop).flatMap((response) => response.transports ?? []);
  return stopInspected(inspected, shell, { clusterId, daemon: { isSystem, port }, transports });
}

/** Returns each node's latest response, which is that to `inspect` if the node cannot be stopped. */
async function stopInspected(
  inspected: readonly NodeResponse[],
  shell: RemoteShell,
  request: Pick<StopRequest, 'clusterId' | 'daemon' | 'transports'>,
): Promise<readonly NodeResponse[]> {
  const stop = (hosts: readonly Host[], keepsConfig: boolean) =>
    sendToAll(hosts, shell, ({ name }) => ({ op: 'stop', ...request, name, keepsConfig }));
  const stoppable = inspected.filter(canStop).map(({ member }) => member);
  const remote = stoppable.filter(({ isLocal }) => !isLocal);
  const local = stoppable.filter(({ isLocal }) => isLocal);

  const responses = inspected.filter((response) => !canStop(response));
  responses.push(...(await stop(remote, false)));
  // The local node goes last, because stopping it may delete the installation from which this
  // dshctl is running.
  responses.push(...(await stop(local, responses.some(hasFailed))));
  return responses;
}

function hasFailed({ reason }: NodeResponse): boolean {
  return reason !== undefined;
}

function canStop(response: NodeResponse): boolean {
  return !hasFailed(response) && !response.isInOtherCluster;
}

/** Throws an error that lists the detached jobs, if there are any. */
export function refuseToKillJobs(jobs: readonly string[]): void {
  if (jobs.length === 0) return;
  const fix = 'wait for them, or kill them with --force';
  throw exitError(`there are detached jobs: ${jobs.join(', ')}; ${fix}`, dshctlStatuses.failure);
}

/**
 * Returns the detached jobs that would be killed by stopping the inspected nodes. These are the
 * jobs that were submitted from those nodes, and the jobs that run on those nodes but were
 * submitted from the local node.
 */
async function listAffectedJobs(
  inspected: readonly NodeResponse[],
  localNode: string,
): Promise<readonly string[]> {
  const submittedFromInspected = inspected.flatMap(({ jobs = [], member }) =>
    jobs.map((id) => `${member.name}:${id}`),
  );
  const submittedLocally = (await listLocalJobsOn(inspected)).map((id) => `${localNode}:${id}`);
  return [...new Set([...submittedFromInspected, ...submittedLocally])];
}

/**
 * Returns the detached jobs that were submitted from the local node and run on one of `nodes`. For
 * root there are none, because stopping a system-wide cluster kills no jobs.
 */
async function listLocalJobsOn(nodes: readonly NodeResponse[]): Promise<readonly string[]> {
  if (process.getuid!() === 0 || !hasJobFile('socket')) return [];
  return listTasks(await callJobService({ op: 'list' }))
    .filter(({ task }) => nodes.some(({ member }) => member.name === task.node))
    .map(formatTaskId);
}

/** Lets `dshctl uninstall` find nodes after they have been removed from the cluster file. */
async function recordForUninstall(
  nodes: readonly NodeResponse[],
  clusterId: string,
  shell: RemoteShell,
): Promise<void> {
  for (const { name, destination, isLocal } of nodes.map(({ member }) => member)) {
    if (!isLocal) {
      await recordUsedHost({ destination, remoteShell: shell.argv, node: { name, clusterId } });
    }
  }
}

/** Cancels the jobs that would otherwise wait for unreachable nodes until their leases expire. */
async function cancelLocalJobsOn(nodes: readonly NodeResponse[]): Promise<void> {
  if (nodes.length === 0 || process.getuid!() === 0) return;
  await callJobService({ op: 'change', ids: await listLocalJobsOn(nodes), change: 'cancel' });
  await terminateForegroundJobsOn(nodes.map(({ member }) => member.name));
}

function sendToAll(
  members: readonly Host[],
  shell: RemoteShell,
  getRequest: (member: Host) => InspectRequest | StopRequest,
): Promise<readonly NodeResponse[]> {
  return mapWithProgress('stopping dshd', members, async (member) => {
    try {
      return { ...(await sendInspectOrStop(member, shell, getRequest(member))), member };
    } catch (error) {
      return { member, reason: (error as Error).message };
    }
  });
}

function formatResponses(responses: readonly NodeResponse[]): string[] {
  const failed = responses.filter(hasFailed);
  const skipped = responses.filter(({ isInOtherCluster }) => isInOtherCluster);
  const stopped = responses.filter((each) => !failed.includes(each) && !skipped.includes(each));
  return [
    ...failed.map(
      ({ member, reason }) => `${member.name}  FAILED: ${reason}; run dshctl down on that node`,
    ),
    ...skipped.map(({ member }) => `${member.name}  skipped: it belongs to another cluster`),
    ...stopped.flatMap(({ member, keptFile }) =>
      keptFile ? `${member.name}  kept ${keptFile}, which has hand-written lines` : [],
    ),
    `stopped dshd on ${formatCount(stopped.length, 'node')}`,
  ];
}
