/** The line of a cluster file with which a node describes itself in broadcast discovery. */
import { addressesOf, type ClusterNode, poolOf } from './cluster.ts';
import { attributeKeys, parseClusterFile } from './cluster-file.ts';

/**
 * The most addresses in a description. With this many and SETTINGS_BYTES_MAX, it still fits in a
 * packet.
 */
const ADDRESSES_MAX = 8;
/** The maximum size of a description that has one short address. */
export const SETTINGS_BYTES_MAX = 1000;

/** Describes the local node, which has the given IPv4 addresses in the broadcast subnet. */
export function describeNode(node: ClusterNode, addresses: readonly string[]): string {
  const { name, loadWeight, memoryWeight, cpus, speed, tags, nice } = node;
  const address = addresses.slice(0, ADDRESSES_MAX).join();
  const values = { address, cpus, speed, tags: tags.join(), nice, pool: poolOf(node) };
  const attributes = Object.entries(values)
    .filter(([, value]) => value !== undefined && value !== '')
    .map(([key, value]) => `${key}=${value}`);
  return [name, loadWeight, memoryWeight, ...attributes].join(' ');
}

/**
 * Parses a description that arrived from the address `source`. Returns undefined if it is malformed,
 * or does not list that address, which means that someone else has replayed or relayed it.
 *
 * The node's ssh destination is `source`, so no text from the network becomes an argument of ssh.
 */
export function parseNodeDescription(description: string, source: string): ClusterNode | undefined {
  if (/\p{C}/u.test(description)) return undefined;
  // A later version may have more attributes.
  const knownFields = description
    .split(' ')
    .filter((field) => !field.includes('=') || attributeKeys.includes(field.split('=')[0]!));
  const parsed = parseClusterFile(knownFields.join(' '));
  if (!parsed.ok) return undefined;

  const [node] = parsed.value.nodes;
  if (!node || !addressesOf(node).includes(source)) return undefined;
  const otherAddresses = addressesOf(node).filter((address) => address !== source);
  return { ...node, address: source, otherAddresses, destination: source };
}

/** Returns whether other daemons would accept the node's description. */
export function isDescribable(node: ClusterNode): boolean {
  const address = '0.0.0.0';
  const description = describeNode(node, [address]);
  return (
    new TextEncoder().encode(description).byteLength <= SETTINGS_BYTES_MAX &&
    parseNodeDescription(description, address)?.id === node.id
  );
}
