/** Derives the CPUs and loads that the build throttle counts from the daemon's list of nodes. */
import { availableParallelism, loadavg } from 'node:os';
import { needsWarmUp } from '../../core/placement/build-commands.ts';
import type { NodeLoad } from '../../core/placement/build-load.ts';
import type { BuildProfile } from '../../core/wire/build-profile.ts';
import type { NodeStatus } from '../../core/wire/node-status.ts';
import type { JobRequest } from '../request.ts';

/** Returns the nodes whose CPUs the build throttle counts. */
export function selectBuildNodes(
  nodes: readonly NodeStatus[],
  excluded: readonly string[],
  profile: BuildProfile | undefined,
): NodeLoad[] {
  // If the local node is draining, commands go to cold nodes too.
  const skipsColdNodes =
    profile !== undefined && nodes.some(({ self, state }) => self && state === 'ok');
  const isUsable = ({ name, state }: NodeStatus) => state === 'ok' && !excluded.includes(name);
  const isCounted = (node: NodeStatus) =>
    node.self ? node.state !== 'submit-only' || !nodes.some(isUsable) : isUsable(node);

  return nodes.filter(isCounted).map(({ name, self, cpus, load, rttMs = 0 }) => ({
    cpus,
    load,
    self,
    isCold: !self && skipsColdNodes && needsWarmUp({ name, rttMs }, profile),
  }));
}

/**
 * Replaces the local node's load with its CPU usage, for a command inside a queued job.
 *
 * A build inside a queued job may use that job's CPUs, which count as load even while they are idle.
 * Its throttle would otherwise never find an idle CPU for a command that the running ones wait for.
 */
export function withoutParentHold(
  nodes: readonly NodeStatus[],
  { parent }: JobRequest,
): readonly NodeStatus[] {
  return nodes.map((node) =>
    parent && node.self ? { ...node, load: node.usedCpus ?? node.load } : node,
  );
}

/** Returns the local node's CPUs and load without asking the daemon. */
export function measureLocalLoad(): NodeLoad {
  return { cpus: availableParallelism(), load: loadavg()[0]! };
}
