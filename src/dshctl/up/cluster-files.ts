/**
 * Reads and edits the cluster file (the list of nodes; see dsh-cluster(5)) that `dshctl up` and
 * `dshctl down` manage, and lists its hosts.
 */
import { readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import type { ClusterNode } from '../../core/cluster/cluster.ts';
import { parseClusterFile } from '../../core/cluster/cluster-file.ts';
import { verifyPrivateDirectory, privatePaths } from '../../system/private-directory.ts';
import { exitStatuses, exitError } from '../exit-status.ts';
import type { Host } from '../remote-command.ts';

interface ClusterFiles {
  /**
   * The contents of the cluster file and the key file. Each is empty if the file does not exist.
   */
  readonly cluster: string;
  readonly key: string;
}

/**
 * Reads the cluster file and the key. For root, these are the files of the system-wide cluster, in
 * /etc/dsh. Any other user has a single-user cluster, whose daemons run as that user. Its files are
 * in a private directory that does not survive a reboot.
 */
export function readClusterFiles(): ClusterFiles {
  const directory =
    process.getuid!() === 0 ? '/etc/dsh' : verifyPrivateDirectory(privatePaths.temporary());
  if (directory === undefined) return { cluster: '', key: '' };
  return { cluster: readIfExists(`${directory}/cluster`), key: readIfExists(`${directory}/key`) };
}

/**
 * Returns the first of the three consecutive ports of a single-user cluster. The port is derived
 * from the user ID, so that different users' clusters do not collide and a rebooted node finds its
 * peers again. It stays below Linux's ephemeral port range, which begins at 32768.
 */
export function singleUserClusterPort(): number {
  return 10_000 + 3 * (process.getuid!() % 7500);
}

/**
 * Returns the local host, then the hosts of the given ssh destinations, then the remaining nodes in
 * the cluster file.
 *
 * @throws A usage error if a destination is malformed.
 */
export function listMembers(
  destinations: readonly string[],
  localName: string,
  clusterFileText: string,
): readonly Host[] {
  const nameOf = (destination: string): string => destination.replace(/^.*@/, '');
  const localDestination = destinations.find((each) => nameOf(each) === localName) ?? localName;
  const localHost = { name: localName, destination: localDestination, isLocal: true };
  const members = new Map<string, Host>([[localName, localHost]]);
  for (const destination of destinations) {
    const name = nameOf(destination);
    if (/^-|^$|\s/.test(destination)) {
      throw exitError(`'${destination}': expected HOST or USER@HOST`, exitStatuses.usage);
    }
    if (!members.has(name)) members.set(name, { name, destination, isLocal: false });
  }
  for (const { name, destination } of clusterFileText === '' ? [] : parseNodes(clusterFileText)) {
    if (!members.has(name)) members.set(name, { name, destination, isLocal: false });
  }
  return [...members.values()];
}

/** Returns the local node's name in the cluster file, or else the host name. */
export function findLocalName(clusterFileText: string): string {
  const withoutDomain = (name: string): string => name.split('.')[0]!;
  const nodes = clusterFileText === '' ? [] : parseNodes(clusterFileText);
  const known =
    nodes.find(({ name }) => name === hostname()) ??
    nodes.find(({ name }) => withoutDomain(name) === withoutDomain(hostname()));
  return known?.name ?? hostname();
}

/** Returns the contents of a file, or '' if it does not exist. Throws on any other error. */
export function readIfExists(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT') return '';
    throw exitError(`cannot read ${path}: ${code}`, exitStatuses.failure);
  }
}

/** A node to add to the cluster file. */
export interface NewNode {
  readonly name: string;
  readonly address: string | undefined;
  /** The node's ssh destination. */
  readonly destination: string;
}

/**
 * Returns the cluster file `text` with a line appended for each of `nodes` that it does not list
 * yet. The existing lines keep their settings and comments.
 *
 * @throws If the file or a node name is invalid.
 */
export function addNodes(text: string, nodes: readonly NewNode[]): string {
  const known = new Set(parseNodes(text).map(({ name }) => name));
  const lines = nodes.filter(({ name }) => !known.has(name)).map(formatNodeLine);
  if (lines.length === 0) return text;
  const before = text === '' ? HEADING : addMissingAddress(text, nodes).replace(/\n*$/, '\n');
  const all = `${before}${lines.join('')}`;
  parseNodes(all);
  return all;
}

/**
 * Fills in the address of the existing node when a single-node cluster grows. That node has no
 * address yet, because dshctl learns addresses from ssh connections, and needs no connection to
 * create a single-node cluster.
 */
function addMissingAddress(text: string, nodes: readonly NewNode[]): string {
  const [onlyNode, ...others] = parseNodes(text);
  const { name, address } = nodes.find((node) => node.name === onlyNode?.name) ?? {};
  if (others.length > 0 || onlyNode?.address !== undefined || address === undefined) return text;
  const withAddress = (line: string): string =>
    nodeNameInLine(line) === name ? line.replace(/\s*(?:#|$)/, ` address=${address}$&`) : line;
  return text.split('\n').map(withAddress).join('\n');
}

function nodeNameInLine(line: string): string {
  return line.trim().split(/[\s#]/)[0]!;
}

/** Returns a cluster file without the lines of the named nodes. */
export function removeNodes(text: string, names: readonly string[]): string {
  const lines = text.split('\n');
  return lines.filter((line) => !names.includes(nodeNameInLine(line))).join('\n');
}

const HEADING = '# The nodes of the cluster; see dsh-cluster(5) for the format.\n';

/**
 * Parses a cluster file.
 *
 * @throws With the line number, if the file is invalid.
 */
export function parseNodes(text: string): readonly ClusterNode[] {
  const parsed = parseClusterFile(text);
  if (parsed.ok) return parsed.nodes;
  throw new Error(`cluster file, line ${parsed.error.line}: ${parsed.error.message}`);
}

function formatNodeLine({ name, address, destination }: NewNode): string {
  const fields = [
    name,
    ...(address === undefined ? [] : [`address=${address}`]),
    ...(destination === name ? [] : [`ssh=${destination}`]),
  ];
  return `${fields.join(' ')}\n`;
}
