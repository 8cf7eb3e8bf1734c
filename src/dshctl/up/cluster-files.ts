/** The cluster of `dshctl up` and `dshctl down`: its hosts, and its files on this one. */
import { readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import type { ClusterNode } from '../../core/cluster/cluster.ts';
import { parseClusterFile } from '../../core/cluster/cluster-file.ts';
import { openOwnDirectory, ownPaths } from '../../system/private-directory.ts';
import { exitStatuses, failure } from '../exit-status.ts';
import type { Host } from '../remote-command.ts';

interface OwnCluster {
  /** The texts of the two files; empty if there is none. */
  readonly cluster: string;
  readonly key: string;
}

/** Root's cluster is for all users. That of another user is in a directory that a reboot empties. */
export function readOwnCluster(): OwnCluster {
  const own = process.getuid!() === 0 ? '/etc/dsh' : openOwnDirectory(ownPaths.temporary());
  if (own === undefined) return { cluster: '', key: '' };
  return { cluster: readIfThere(`${own}/cluster`), key: readIfThere(`${own}/key`) };
}

/**
 * The first of three ports for a cluster of one user. It follows from the user's number. So clusters of
 * several users do not meet, and a machine that was restarted finds the others again. Below 32768, where
 * Linux takes the ports of outgoing connections.
 */
export function ownPort(): number {
  return 10_000 + 3 * (process.getuid!() % 7500);
}

/** This host first, then the hosts on the command line, then the rest of the cluster. */
export function listMembers(
  words: readonly string[],
  own: string,
  cluster: string,
): readonly Host[] {
  const nameOf = (destination: string): string => destination.replace(/^.*@/, '');
  const ownDestination = words.find((word) => nameOf(word) === own) ?? own;
  const here = { name: own, destination: ownDestination, isHere: true };
  const members = new Map<string, Host>([[own, here]]);
  for (const destination of words) {
    const name = nameOf(destination);
    if (/^-|^$|\s/.test(destination)) {
      throw failure(`'${destination}': expected HOST or USER@HOST`, exitStatuses.misuse);
    }
    if (!members.has(name)) members.set(name, { name, destination, isHere: false });
  }
  for (const { name, destination } of cluster === '' ? [] : nodesOf(cluster)) {
    if (!members.has(name)) members.set(name, { name, destination, isHere: false });
  }
  return [...members.values()];
}

/** This host's name in the cluster file, else its own host name. */
export function findOwnName(cluster: string): string {
  const short = (name: string): string => name.split('.')[0]!;
  const nodes = cluster === '' ? [] : nodesOf(cluster);
  const known =
    nodes.find(({ name }) => name === hostname()) ??
    nodes.find(({ name }) => short(name) === short(hostname()));
  return known?.name ?? hostname();
}

/** The text of a file; '' if there is none. */
export function readIfThere(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT') return '';
    throw failure(`cannot read ${path}: ${code}`, exitStatuses.failed);
  }
}

export interface NewNode {
  readonly name: string;
  readonly address: string | undefined;
  /** The node's name or address for ssh. */
  readonly destination: string;
}

/**
 * Adds the nodes that the text of a cluster file lacks, and keeps its lines with weights and comments.
 * Throws an Error of one line if the text or a name is invalid.
 */
export function addNodes(text: string, nodes: readonly NewNode[]): string {
  const known = new Set(nodesOf(text).map(({ name }) => name));
  const lines = nodes.filter(({ name }) => !known.has(name)).map(describe);
  if (lines.length === 0) return text;
  const before = text === '' ? HEADING : addOwnAddress(text, nodes).replace(/\n*$/, '\n');
  const all = `${before}${lines.join('')}`;
  nodesOf(all);
  return all;
}

/** A machine that was alone has had no connection from which to learn its address. */
function addOwnAddress(text: string, nodes: readonly NewNode[]): string {
  const [alone, ...others] = nodesOf(text);
  const { name, address } = nodes.find((node) => node.name === alone?.name) ?? {};
  if (others.length > 0 || alone?.address !== undefined || address === undefined) return text;
  const complete = (line: string): string =>
    nameIn(line) === name ? line.replace(/\s*(?:#|$)/, ` address=${address}$&`) : line;
  return text.split('\n').map(complete).join('\n');
}

function nameIn(line: string): string {
  return line.trim().split(/[\s#]/)[0]!;
}

export function removeNodes(text: string, names: readonly string[]): string {
  const lines = text.split('\n');
  return lines.filter((line) => !names.includes(nameIn(line))).join('\n');
}

const HEADING = '# The nodes of the cluster; dsh-cluster(5) says what a line may hold.\n';

/** Throws an Error of one line. */
export function nodesOf(text: string): readonly ClusterNode[] {
  const parsed = parseClusterFile(text);
  if (parsed.ok) return parsed.nodes;
  throw new Error(`cluster file, line ${parsed.error.line}: ${parsed.error.message}`);
}

function describe({ name, address, destination }: NewNode): string {
  const words = [
    name,
    ...(address === undefined ? [] : [`address=${address}`]),
    ...(destination === name ? [] : [`ssh=${destination}`]),
  ];
  return `${words.join(' ')}\n`;
}
