/** What can be read again while the daemon runs: the cluster, which node of it this one is, the policy and the keys. */
import { createHash } from 'node:crypto';
import { hostname, networkInterfaces } from 'node:os';
import { addressesOf, type Cluster, type ClusterNode, plainNode } from '../core/cluster/cluster.ts';
import { parseClusterFile } from '../core/cluster/cluster-file.ts';
import { describeError, type Log } from './log.ts';
import type { Policy } from '../core/placement/cost.ts';
import type { Authenticator } from '../core/wire/packet.ts';
import { DEFAULT_KEY_FILE, type Key, readKeys } from './key-file.ts';
import { createAuthenticator } from './authenticator.ts';
import type { DshdOptions } from './options.ts';
import { loadPolicy } from './policy-module.ts';
import { readSettingsFile } from '../system/read-files.ts';
import type { About } from '../core/wire/control-report.ts';

/** The build defines this. */
declare const DSH_VERSION: string;

const DEFAULT_CLUSTER_FILE = '/etc/dsh/cluster';

export interface Settings {
  readonly cluster: Cluster;
  readonly policy: Policy;
  readonly authenticator: Authenticator;
  /** Accept nodes that are not on loopback addresses. */
  readonly isOpen: boolean;
  readonly keys: readonly Key[];
}

/** Throws an Error of one line. */
export async function readSettings(options: DshdOptions, log: Log): Promise<Settings> {
  const keys = options.trustsNetwork ? [] : readKeys(options.keyFile);
  return {
    cluster: readCluster(options),
    policy: await loadPolicy(options.policy, log),
    authenticator: createAuthenticator(keys, options.clusterName),
    isOpen: options.trustsNetwork || keys.length > 0,
    keys,
  };
}

/** One line for the log. */
export function describeSettings({ clusterFile }: DshdOptions, settings: Settings): string {
  const { cluster, policy, isOpen, keys } = settings;
  const { self, peers } = cluster;
  const file = clusterFile ?? DEFAULT_CLUSTER_FILE;
  const place =
    peers.length === 0
      ? `node ${self.name}, alone: ${file} names no other`
      : `node ${self.name}, one of ${peers.length + 1} of ${file}`;
  const count = `${keys.length} key${keys.length > 1 ? 's' : ''}`;
  const trust = keys.length > 0 ? count : isOpen ? 'no key' : 'no key, loopback only';
  return `${place}, policy ${policy.name}, ${trust}`;
}

export function describeUntrusted(names: readonly string[]): string {
  const named = names.slice(0, 4).join(', ') + (names.length > 4 ? ', ...' : '');
  return `without a key this dshd ignores ${named}: run dshd keygen ${DEFAULT_KEY_FILE} and copy that file to all nodes, or use --auth none on a network that you trust`;
}

/** What this daemon tells its clients about itself. */
export function describeDaemon(options: DshdOptions, { cluster, keys }: Settings): About {
  const { udpPort, statusPort, bestPort, clusterName, trustsNetwork } = options;
  return {
    version: DSH_VERSION,
    node: cluster.self.name,
    pid: process.pid,
    uid: process.getuid!(),
    clusterFile: options.clusterFile ?? DEFAULT_CLUSTER_FILE,
    keyFile: options.keyFile ?? DEFAULT_KEY_FILE,
    keys: keys.map(({ id, secret }) => ({ id, print: printSecret(secret) })),
    trust: keys.length > 0 ? 'key' : trustsNetwork ? 'none' : 'loopback',
    clusterName,
    udpPort,
    statusPort,
    bestPort,
    listen: options.listen ?? null,
  };
}

/** A secret has 256 random bits, so 32 bits of its hash reveal nothing useful. */
function printSecret(secret: Uint8Array): string {
  return createHash('sha256').update(secret).digest('hex').slice(0, 8);
}

/** If the default cluster file is missing, the cluster is this node alone. */
function readCluster({ clusterFile, name, listen }: DshdOptions): Cluster {
  const nodes = readNodes(clusterFile);
  const self = findSelf(nodes, name, listen) ?? plainNode(name ?? hostname());
  checkAddress(self, listen);
  return { self, peers: nodes.filter(({ id }) => id !== self.id) };
}

function readNodes(clusterFile: string | undefined): readonly ClusterNode[] {
  const path = clusterFile ?? DEFAULT_CLUSTER_FILE;
  let text: string;
  try {
    text = readSettingsFile(path);
  } catch (error) {
    const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT';
    if (isMissing && clusterFile === undefined) return [];
    throw new Error(`cannot read cluster file ${path}: ${describeError(error)}`, { cause: error });
  }
  const parsed = parseClusterFile(text);
  if (parsed.ok) return parsed.nodes;
  throw new Error(`${path}, line ${parsed.error.line}: ${parsed.error.message}`);
}

/**
 * Finds this node by --name, else by its host name, else by address, else by its short host name. A
 * daemon that is not in the file still exchanges packets with the nodes that are.
 */
function findSelf(
  nodes: readonly ClusterNode[],
  name: string | undefined,
  listen: string | undefined,
): ClusterNode | undefined {
  if (name !== undefined) {
    const named = nodes.find((node) => node.name === name);
    if (named || nodes.length === 0) return named;
    const known = nodes.map((node) => node.name).slice(0, 8);
    const more = nodes.length > known.length ? ', ...' : '';
    throw new Error(
      `--name '${name}': expected a node of the cluster file: ${known.join(', ')}${more}`,
    );
  }
  const host = hostname();
  const short = (text: string): string => text.split('.')[0]!;
  const own = new Set(listen === undefined ? ownAddresses() : [listen]);
  return (
    nodes.find((node) => node.name === host) ??
    nodes.find((node) => [node.name, ...addressesOf(node)].some((each) => own.has(each))) ??
    nodes.find((node) => short(node.name) === short(host))
  );
}

/** Peers accept a node's packets only from the address in the cluster file. */
function checkAddress(node: ClusterNode, listen: string | undefined): void {
  const addresses = addressesOf(node);
  if (addresses.length === 0 || listen === undefined || addresses.includes(listen)) return;
  const given = addresses.join(', ');
  throw new Error(
    `--listen ${listen}: the cluster file gives ${node.name} the address ${given}: make them the same`,
  );
}

function ownAddresses(): string[] {
  return Object.values(networkInterfaces())
    .flatMap((addresses) => addresses ?? [])
    .filter(({ internal }) => !internal)
    .map(({ address }) => address);
}
