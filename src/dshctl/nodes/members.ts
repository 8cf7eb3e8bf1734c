/** Lists the hosts of a cluster, and names the new ones. */
import { hostname } from 'node:os';
import { formatSuggestion } from '../../core/text/shell-command.ts';
import type { ClusterNode } from '../../core/cluster/cluster.ts';
import { findMembership } from '../../installation/membership.ts';
import { exitError, dshctlStatuses } from '../../cli/exit-status.ts';
import type { Host } from '../../ssh/remote-command.ts';

/**
 * Returns the local host, then the hosts of the given ssh destinations, then the remaining `nodes`.
 *
 * @throws A usage error if a destination is malformed.
 */
export function listMembers(
  nodes: readonly ClusterNode[],
  destinations: readonly string[] = [],
  localName = findLocalName(nodes),
): readonly Host[] {
  rejectCommaLists(destinations);
  const named = destinations.map((destination) => resolveDestination(destination, nodes));
  const all = [...named, ...nodes];
  const local = all.find(({ name }) => name === localName) ?? {
    name: localName,
    destination: localName,
  };

  const members = new Map<string, Host>();
  for (const { name, destination } of [local, ...all]) {
    if (!members.has(name)) members.set(name, { name, destination, isLocal: name === localName });
  }
  return [...members.values()];
}

/** Throws for `a,b`, the spelling that `dsh -H` takes. */
function rejectCommaLists(destinations: readonly string[]): void {
  const list = destinations.find((each) => each.includes(','));
  if (list === undefined) return;
  const hosts = destinations.flatMap((each) => each.split(',')).filter(Boolean);
  const fix = `separate hosts with spaces: ${formatSuggestion(['dshctl', 'up', ...hosts])}`;
  throw exitError(`'${list}': ${fix}`, dshctlStatuses.usage);
}

/** Matches a host that is empty or looks like an option, and what a cluster file cannot hold. */
const MALFORMED_DESTINATION_PATTERN = /^-|^$|[\s#]|@-|@$/;

/** Throws a usage error unless a word is one ssh destination. */
export function expectDestination(destination: string): void {
  if (MALFORMED_DESTINATION_PATTERN.test(destination) || destination.includes(',')) {
    throw exitError(`'${destination}': expected HOST or USER@HOST`, dshctlStatuses.usage);
  }
}

function resolveDestination(
  destination: string,
  nodes: readonly ClusterNode[],
): Pick<Host, 'name' | 'destination'> {
  expectDestination(destination);
  const known = nodes.find((node) => node.name === destination || node.destination === destination);
  return known ?? { name: nameOf(destination), destination };
}

/** Derives a node name from a destination, such as `gate-2201` from `ssh://ann@gate:2201`. */
function nameOf(destination: string): string {
  const host = destination.replace(/^.*@|^ssh:\/\//, '');
  const name = destination.startsWith('ssh://') ? host.replace(/:(\d+)\/?$/, '-$1') : host;
  return name.replaceAll(/[[\]]/g, '').replaceAll(/[^\p{L}\p{N}_.:-]/gu, '_');
}

/** Returns the local node's name in the cluster, or else the host name. */
function findLocalName(nodes: readonly ClusterNode[]): string {
  const withoutDomain = (name: string): string => name.split('.')[0]!;
  const known =
    findMembership(process.env) ??
    nodes.find(({ name }) => name === hostname()) ??
    nodes.find(({ name }) => withoutDomain(name) === withoutDomain(hostname()));
  return known?.name ?? hostname();
}
