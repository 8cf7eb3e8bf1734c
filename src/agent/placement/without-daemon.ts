/** Places the commands that no daemon can place: on a host that the user has named, or locally. */
import { hostname } from 'node:os';
import { quoteIfNeeded, suggestDshctl } from '../../core/text/shell-command.ts';
import { DEFAULT_POOL } from '../../core/cluster/cluster.ts';
import { formatResourceLock } from '../../core/state/resource-locks.ts';
import { findNearest } from '../../core/text/nearest.ts';
import { suggestSshUrl } from '../../core/text/ssh-errors.ts';
import { downStates, type NodeStatus } from '../../core/wire/node-status.ts';
import { findMembership } from '../../installation/membership.ts';
import type { JobRequest } from '../request.ts';
import {
  type ChosenNode,
  findMembershipOf,
  type PlacementResult,
} from '../../core/command/placement.ts';

/**
 * Places a command when the local daemon is not running. Without `-H`, the command runs locally,
 * unless the user has required a cluster or a queue.
 */
export function placeWithoutDaemon(
  request: JobRequest,
  excluded: ReadonlySet<string>,
  reason: string,
): PlacementResult {
  if (request.only.length > 0) return placeOnNamedHost(request, excluded, [], reason);
  let hasCluster: boolean;
  try {
    hasCluster = findMembership(request.environment) !== undefined;
  } catch (error) {
    return { kind: 'refused', reason: (error as Error).message };
  }
  if (request.files === 'sync' && !needsQueue(request)) {
    return { kind: 'refused', reason: `${reason}; name a host with -H, or run dshctl up HOST...` };
  }
  if (request.requireCluster || needsQueue(request)) return { kind: 'refused', reason };

  const notice = `${reason}; running locally (run dshctl doctor to find out why)`;
  const reminder = `${reason}; running locally (create a cluster with dshctl up HOST...)`;
  // Someone who has no cluster knows that commands run locally.
  const message = hasCluster ? { notice } : { reminder };
  return { kind: 'client', ...choose(request, hostname()), ...message };
}

/**
 * Places a command on the first host of `-H` that has not been tried, if ssh may reach that host
 * although the daemon cannot: it is not in the cluster, or its own daemon is down.
 *
 * @param reason Why the daemon has not placed the command.
 */
export function placeOnNamedHost(
  request: JobRequest,
  excluded: ReadonlySet<string>,
  nodes: readonly NodeStatus[],
  reason: string,
): PlacementResult {
  const { only, wait, isWarmUp } = request;
  const members = new Map(nodes.map((node) => [node.name, node]));
  const outsiders = only.filter((name) => !members.has(name));
  if (outsiders.length > 0 && (needsQueue(request) || outsiders.length < only.length)) {
    const host = suggestSshUrl(outsiders[0]!) ?? outsiders[0]!;
    // A node is trusted, so this advice must not be followed for a rented host.
    const join = `if it is your own machine, run ${suggestDshctl('up', request.remoteShell, host)}`;
    const advice = needsQueue(request)
      ? `to queue for it, use ${quoteIfNeeded(`--detach=${host}`)} instead of -H, or ${join}`
      : `to compare it with nodes, ${join}`;
    return { kind: 'refused', reason: `${reason} (${advice})` };
  }

  const isDirect = (each: string) =>
    isQuery(request) || downStates.has(members.get(each)?.state ?? 'unknown');
  const name = only.find((each) => !excluded.has(each) && isDirect(each));
  if (name === undefined || (wait && members.has(name)) || isWarmUp) {
    return { kind: 'refused', reason };
  }

  const member = members.get(name);
  if (!member && name === hostname()) return { kind: 'client', ...choose(request, name) };
  return {
    kind: 'runner',
    ...choose(request, name),
    destination: member?.destination ?? name,
    membership: findMembershipOf(name, nodes),
    isLocal: false,
    suggestion: member ? undefined : (suggestSshUrl(name) ?? findNearest(name, members.keys())),
  };
}

/** Returns whether the command is dshctl's own, on another node (`ssh/remote-dshctl.ts`). */
export function isQuery({ environment, only }: JobRequest): boolean {
  return environment['DSH_SHOW'] === 'internal' && only.length > 0;
}

function needsQueue({ wait, isQueueOptional }: JobRequest): boolean {
  return wait !== undefined && !isQueueOptional;
}

function choose(request: JobRequest, node: string): Pick<ChosenNode, 'node' | 'resourceLock'> {
  // Without a capacity, the lock always succeeds. It only informs the daemons on that host.
  const grant = { id: 0, pool: DEFAULT_POOL, totalCpus: 0, totalBytes: 0 };
  const resourceLock = request.wait ? formatResourceLock(grant, request) : undefined;
  return { node, resourceLock };
}
