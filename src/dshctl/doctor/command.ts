/** Implements `dshctl doctor`, which finds problems in the cluster and suggests fixes. */
import { parseNodes } from '../../core/cluster/cluster-edits.ts';
import { explainUnknownNode } from '../../core/cluster/cluster.ts';
import { formatCount, formatRtt } from '../../core/text/quantity.ts';
import type { NodeStatus } from '../../core/wire/node-status.ts';
import { tryQueryDaemon } from '../../clients/daemon/daemon-client.ts';
import { exitError, dshctlStatuses } from '../../cli/exit-status.ts';
import { resolveRemoteShell, type ShellOptions } from '../../ssh/shell-options.ts';
import type { Host } from '../../ssh/remote-command.ts';
import { print, printJson } from '../../cli/output.ts';
import { readClusterConfig, readIfExists } from '../setup/cluster-config.ts';
import { listMembers } from '../nodes/members.ts';
import { queryWarmNodes } from '../nodes/warm-nodes.ts';
import { checks } from './checks.ts';
import { formatFindings, diagnose } from './diagnose.ts';

interface DoctorOptions extends ShellOptions {
  readonly directory?: string;
  readonly json?: boolean;
}

/**
 * Checks the named nodes, or all nodes if none is named, and prints the findings. Returns the exit
 * status, which is 1 if there are findings.
 */
export async function doctor(nodes: readonly string[], options: DoctorOptions): Promise<number> {
  const shell = resolveRemoteShell(options);
  const firstStatuses = await queryDaemonNodes();
  const hosts = findHosts(nodes, firstStatuses);
  const findings = await diagnose(hosts, shell, {
    directory: options.directory,
    comparesGpus: true,
  });

  const names = hosts.map(({ name }) => name);
  // Ask the daemon again, because `diagnose` may have opened tunnels.
  const statuses = firstStatuses ? await queryDaemonNodes(await queryWarmNodes()) : undefined;
  const links = listLinks(statuses ?? []).filter(({ node }) => names.includes(node));

  if (options.json) printJson({ nodes: names, links, checks: Object.keys(checks), findings });
  else print(formatLinks(links) + formatFindings(findings, hosts.length));
  return findings.length === 0 ? dshctlStatuses.success : dshctlStatuses.failure;
}

/**
 * Returns the local node and the named ones, or all nodes if `names` is empty.
 *
 * @throws A usage error if a name is unknown.
 */
function findHosts(
  names: readonly string[],
  statuses: readonly NodeStatus[] | undefined,
): readonly Host[] {
  const all =
    statuses?.map(({ name, destination, self }) => ({ name, destination, isLocal: self })) ??
    listMembers(parseNodes(readClusterConfig().text || readIfExists('/etc/dsh/cluster')));
  const known = all.map(({ name }) => name);
  const unknownName = names.find((name) => !known.includes(name));
  if (unknownName !== undefined) {
    throw exitError(explainUnknownNode(unknownName, known), dshctlStatuses.usage);
  }
  return names.length === 0
    ? all
    : all.filter(({ name, isLocal }) => isLocal || names.includes(name));
}

/**
 * Returns the daemon's node list, or undefined on failure. The `daemon` check reports the failure
 * later.
 */
async function queryDaemonNodes(
  warmNodes?: readonly string[],
): Promise<readonly NodeStatus[] | undefined> {
  const nodes = await tryQueryDaemon((daemon) => daemon.nodes(warmNodes));
  return nodes?.toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

/** The link from the local node to a remote node that is up. A slow link is not a finding. */
interface Link {
  readonly node: string;
  readonly rttMs: number;
  /** Whether the node is warm, or undefined if the agent did not respond. */
  readonly isWarm: boolean | undefined;
}

/** Returns the links to the remote nodes that are up, nearest first. */
function listLinks(nodes: readonly NodeStatus[]): Link[] {
  return nodes
    .flatMap(({ name, self, rttMs, isWarm }) =>
      self || rttMs === undefined ? [] : { node: name, rttMs, isWarm },
    )
    .toSorted((a, b) => a.rttMs - b.rttMs);
}

/** Returns a line with the range of round-trip times and the number of warm nodes, if there are links. */
function formatLinks(links: readonly Link[]): string {
  if (links.length === 0) return '';
  const extremes = [...new Set([links[0]!, links.at(-1)!])];
  const range = extremes.map(({ node, rttMs }) => `${formatRtt(rttMs)} (${node})`).join(' to ');
  const warmCount = links.filter(({ isWarm }) => isWarm).length;
  return `round-trip time ${range}; ${warmCount} of ${formatCount(links.length, 'remote node')} warm\n`;
}
