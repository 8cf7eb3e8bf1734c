/**
 * Loads the settings that can be reloaded while the daemon runs: the cluster, the local node's
 * identity in it, the placement policy and the keys.
 */
import { createHash } from 'node:crypto';
import { hostname, networkInterfaces } from 'node:os';
import {
  addressesOf,
  type Cluster,
  type ClusterNode,
  defaultNode,
} from '../../core/cluster/cluster.ts';
import { type ClusterFile, parseClusterFile } from '../../core/cluster/cluster-file.ts';
import { isDescribable, SETTINGS_BYTES_MAX } from '../../core/cluster/node-description.ts';
import { describeReason, hasCode } from '../../os/system-error.ts';
import type { Log } from '../log.ts';
import { formatCount } from '../../core/text/quantity.ts';
import type { Authenticator } from '../../core/wire/packet.ts';
import { DEFAULT_KEY_FILE, type Key, readKeys } from './key-file.ts';
import { createAuthenticator } from './authenticator.ts';
import type { DshdOptions } from '../options.ts';
import { loadPlacementPolicy } from './policy-module.ts';
import { getClusterDirectories, readMemberships } from '../../installation/membership.ts';
import { readConfigurationFile } from '../../os/read-files.ts';
import type { DaemonInfo } from '../../core/wire/control-report.ts';
import type { DaemonPolicy } from '../../core/state/placement-state.ts';

const DEFAULT_CLUSTER_FILE = '/etc/dsh/cluster';

/** The daemon's reloadable settings. */
export interface Settings {
  /** The local node and the listed ones, without those that were discovered. */
  readonly cluster: Cluster;
  /** The broadcast address, if discovery is enabled. */
  readonly broadcast: string | undefined;
  readonly policy: DaemonPolicy;
  readonly authenticator: Authenticator;
  /** Whether to accept peers on non-loopback addresses. */
  readonly allowsNonLoopback: boolean;
  readonly keys: readonly Key[];
}

/**
 * Reads the key file and the cluster file, and loads the policy.
 *
 * @throws If any of them is unreadable or invalid.
 */
export async function readSettings(options: DshdOptions, log: Log): Promise<Settings> {
  const keys = options.trustsNetwork || options.standalone ? [] : readKeys(options.keyFile);
  const file: ClusterFile = options.standalone
    ? { nodes: [] }
    : readClusterFile(options.clusterFile);
  const cluster = createCluster(file, options);
  const { broadcast } = file;
  if (broadcast) {
    const problem = findDiscoveryProblem(options, cluster.self, keys);
    if (problem) throw new Error(`broadcast=${broadcast} in the cluster file ${problem}`);
  }

  return {
    cluster,
    broadcast,
    policy: await loadPlacementPolicy(options.policy, log),
    authenticator: createAuthenticator(keys, options.clusterName),
    allowsNonLoopback: options.trustsNetwork || keys.length > 0,
    keys,
  };
}

/** Summarizes the settings in one line for the log. */
export function describeSettings({ clusterFile }: DshdOptions, settings: Settings): string {
  const { cluster, policy, allowsNonLoopback, keys, broadcast } = settings;
  const { self, peers } = cluster;
  const file = clusterFile ?? DEFAULT_CLUSTER_FILE;
  const membership = peers.length === 0 ? 'the only one' : `one of ${peers.length + 1}`;
  const withoutKey = allowsNonLoopback ? 'no key' : 'no key, loopback only';
  const trust = keys.length > 0 ? formatCount(keys.length, 'key') : withoutKey;
  const discovery = broadcast === undefined ? '' : `, discovery on ${broadcast}`;
  return `node ${self.name}, ${membership} in ${file}${discovery}, policy ${policy.name}, ${trust}`;
}

/** Returns the warning that the daemon ignores the named nodes because it has no cluster key. */
export function formatMissingKeyWarning(names: readonly string[]): string {
  return `without a key this dshd ignores ${formatNames(names, 4)}: run dshd keygen ${DEFAULT_KEY_FILE} and copy that file to all nodes, or use --auth none on a network that you trust`;
}

function formatNames(names: readonly string[], countMax: number): string {
  return names.slice(0, countMax).join(', ') + (names.length > countMax ? ', ...' : '');
}

/** Returns the daemon's response to an `about` request. */
export function describeDaemon(
  options: DshdOptions,
  { cluster, keys, broadcast }: Settings,
  webPage: string | undefined,
): DaemonInfo {
  const { udpPort, statusPort, bestPort, clusterName, trustsNetwork } = options;
  const trustWithoutKey = trustsNetwork ? 'none' : 'loopback';
  return {
    version: DSH_VERSION,
    node: cluster.self.name,
    pid: process.pid,
    uid: process.getuid!(),
    clusterFile: options.clusterFile ?? DEFAULT_CLUSTER_FILE,
    keyFile: options.keyFile ?? DEFAULT_KEY_FILE,
    keys: keys.map(({ id, secret }) => ({ id, fingerprint: fingerprintSecret(secret) })),
    trust: keys.length > 0 ? 'key' : trustWithoutKey,
    clusterName,
    ...(webPage !== undefined && { webPage }),
    udpPort,
    statusPort,
    bestPort,
    listen: options.listen ?? null,
    ...(broadcast !== undefined && { broadcast }),
  };
}

/**
 * Returns the first 32 bits of the secret's SHA-256 hash. That is enough to compare keys, and
 * reveals nothing useful about a 256-bit random secret.
 */
function fingerprintSecret(secret: Uint8Array): string {
  return createHash('sha256').update(secret).digest('hex').slice(0, 8);
}

function createCluster(file: ClusterFile, options: DshdOptions): Cluster {
  const { name = findAssignedName(file, options), listen } = options;
  const self = findLocalNode(file, name, listen) ?? defaultNode(name ?? hostname());
  checkListenAddress(self, listen);
  return { self, peers: file.nodes.filter(({ id }) => id !== self.id) };
}

/** Returns the name that root's `dshctl up` has given this host, which may be a mere ssh alias. */
function findAssignedName(
  { nodes }: ClusterFile,
  { clusterFile }: DshdOptions,
): string | undefined {
  if (clusterFile !== undefined) return undefined;
  const memberships = readMemberships(getClusterDirectories('system'));
  return memberships.find(
    (each) => each.hostname === hostname() && nodes.some(({ name }) => name === each.name),
  )?.name;
}

/** Returns what discovery requires that the daemon lacks, with the fix, or undefined. */
function findDiscoveryProblem(
  { trustsNetwork, keyFile = DEFAULT_KEY_FILE, listen }: DshdOptions,
  self: ClusterNode,
  keys: readonly Key[],
): string | undefined {
  if (trustsNetwork) return 'requires a cluster key: remove --auth none, or list the nodes instead';
  if (keys.length === 0) {
    return `requires a cluster key: run dshd keygen ${keyFile} and copy that file to all nodes`;
  }
  if (listen?.includes(':') && listen !== '::') {
    return `requires IPv4: remove --listen ${listen}, or use an IPv4 address`;
  }
  if (isDescribable(self)) return undefined;
  return `requires a valid node name and at most ${SETTINGS_BYTES_MAX} bytes of settings: rename '${self.name}' with --name, or shorten its line`;
}

/** Reads the cluster file. If the default file is missing, the cluster has only the local node. */
function readClusterFile(clusterFile: string | undefined): ClusterFile {
  const path = clusterFile ?? DEFAULT_CLUSTER_FILE;
  let text: string;
  try {
    text = readConfigurationFile(path);
  } catch (error) {
    if (hasCode(error, 'ENOENT') && clusterFile === undefined) return { nodes: [] };
    throw new Error(`cannot read cluster file ${path}: ${describeReason(error)}`, { cause: error });
  }

  const parsed = parseClusterFile(text);
  if (parsed.ok) return parsed.value;
  throw new Error(`${path}, ${parsed.reason}`);
}

/**
 * Finds the local node in the cluster file by --name, or else by host name, short host name or
 * address, in that order. The address comes last, because it may have been another node's.
 * Returns undefined if the file does not list the local node; the daemon then still exchanges
 * packets with the listed nodes.
 */
function findLocalNode(
  { nodes, broadcast }: ClusterFile,
  name: string | undefined,
  listen: string | undefined,
): ClusterNode | undefined {
  if (name === undefined) return findNodeOfHost(nodes, listen);

  const named = nodes.find((node) => node.name === name);
  if (named || nodes.length === 0 || broadcast !== undefined) return named;
  const names = nodes.map((node) => node.name);
  throw new Error(
    `--name '${name}': expected a node of the cluster file: ${formatNames(names, 8)}`,
  );
}

function findNodeOfHost(
  nodes: readonly ClusterNode[],
  listen: string | undefined,
): ClusterNode | undefined {
  const host = hostname();
  const shortName = (text: string): string => text.split('.')[0]!;
  const localAddresses = new Set(listen === undefined ? listInterfaceAddresses() : [listen]);
  const hasLocalAddress = (node: ClusterNode): boolean =>
    [node.name, ...addressesOf(node)].some((each) => localAddresses.has(each));
  const namesakes = nodes.filter((node) => shortName(node.name) === shortName(host));
  return (
    nodes.find((node) => node.name === host) ??
    namesakes.find(hasLocalAddress) ??
    namesakes[0] ??
    nodes.find(hasLocalAddress)
  );
}

/**
 * Checks that `--listen` matches the local node's address in the cluster file, because peers accept
 * packets only from that address.
 */
function checkListenAddress(node: ClusterNode, listen: string | undefined): void {
  const addresses = addressesOf(node);
  if (addresses.length === 0 || listen === undefined || addresses.includes(listen)) return;
  const configured = addresses.join(', ');
  throw new Error(
    `--listen ${listen}: the cluster file gives ${node.name} the address ${configured}: make them the same`,
  );
}

function listInterfaceAddresses(): string[] {
  return Object.values(networkInterfaces())
    .flatMap((addresses) => addresses ?? [])
    .filter(({ internal }) => !internal)
    .map(({ address }) => address);
}
