/**
 * Resolves the nodes in the cluster file to IP addresses, and retries failed lookups.
 *
 * Without a cluster key, anyone on the network could impersonate a node. A daemon that has no key
 * therefore talks only to nodes on loopback addresses, unless the administrator declares the
 * network trusted.
 */
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import { addressesOf, type ClusterNode } from '../../core/cluster/cluster.ts';

const RETRY_MS = 10_000;
/**
 * The interval at which names are resolved again. Addresses rarely change, but a daemon runs for
 * months.
 */
const REFRESH_MS = 300_000;
const CONCURRENT_LOOKUPS = 16;

interface AddressResolver {
  /** Replaces the nodes to resolve. Skips non-loopback addresses unless `allowsNonLoopback` is set. */
  setNodes(nodes: readonly ClusterNode[], allowsNonLoopback: boolean): void;
}

interface AddressResolverOptions {
  /**
   * Returns all addresses of a name, or rejects if the lookup fails. Default: the system resolver.
   */
  resolve?(name: string): Promise<readonly string[]>;
  /**
   * Handles a change of a node's addresses. Receives the node's ID and all of its addresses,
   * preferred ones first.
   */
  onChange(node: number, addresses: readonly string[]): void;
  /** Reports a name whose lookup has failed. Each name is reported only once. */
  onUnresolved(name: string): void;
  /**
   * Reports the nodes that were skipped because they have no loopback address and
   * `allowsNonLoopback` is false.
   */
  onUntrusted(names: readonly string[]): void;
}

interface ResolverState extends Required<AddressResolverOptions> {
  readonly addressesByNode: Map<number, readonly string[]>;
  readonly reportedNames: Set<string>;
  /** The latest list. Lookups for an earlier one are discarded. */
  list?: NodeList;
  timer?: NodeJS.Timeout;
}

/** The arguments of one call of `setNodes`. */
interface NodeList {
  readonly nodes: readonly ClusterNode[];
  readonly allowsNonLoopback: boolean;
}

/** Creates a resolver that looks up nodes in the background and refreshes them periodically. */
export function createAddressResolver(options: AddressResolverOptions): AddressResolver {
  const state: ResolverState = {
    resolve: lookupAddresses,
    ...options,
    addressesByNode: new Map(),
    reportedNames: new Set(),
  };
  return { setNodes: (nodes, allowsNonLoopback) => setNodes(state, { nodes, allowsNonLoopback }) };
}

function setNodes(state: ResolverState, list: NodeList): void {
  state.list = list;
  clearTimeout(state.timer);

  const ids = new Set(list.nodes.map(({ id }) => id));
  for (const id of state.addressesByNode.keys()) {
    if (!ids.has(id)) updateAddresses(state, id, []);
  }

  // Literal addresses need no lookup, so set them now, in time for the daemon's first tick. A node
  // that is known only by host name keeps its previous addresses until the new lookup completes.
  for (const node of list.nodes) {
    const literals = literalAddresses(node);
    const addresses = literals.length > 0 ? literals : (state.addressesByNode.get(node.id) ?? []);
    updateAddresses(state, node.id, filterAllowed(list, addresses));
  }
  void resolveAll(state, list);
}

function updateAddresses(state: ResolverState, node: number, addresses: readonly string[]): void {
  const previous = state.addressesByNode.get(node) ?? [];
  if (addresses.join() === previous.join()) return;
  state.addressesByNode.set(node, addresses);
  state.onChange(node, addresses);
}

function filterAllowed(list: NodeList, addresses: readonly string[]): readonly string[] {
  return addresses.filter((address) => list.allowsNonLoopback || isLoopback(address));
}

async function resolveAll(state: ResolverState, list: NodeList): Promise<void> {
  const queue = [...list.nodes];
  const failed: string[] = [];
  const untrusted: string[] = [];

  async function resolveQueued(): Promise<void> {
    while (queue.length > 0) {
      const node = queue.shift()!;
      const all = await resolveNode(node, state.resolve);
      // Discard the result if the cluster file was reloaded during the lookup.
      if (state.list !== list) return;
      const allowed = filterAllowed(list, all);
      // Publish each result immediately, because another lookup may take seconds.
      if (allowed.length > 0) updateAddresses(state, node.id, allowed);
      else if (all.length > 0) untrusted.push(node.name);
      else failed.push(node.name);
    }
  }

  await Promise.all(Array.from({ length: CONCURRENT_LOOKUPS }, resolveQueued));
  if (state.list !== list) return;

  reportProblems(state, failed, untrusted);
  const delayMs = failed.length > 0 ? RETRY_MS : REFRESH_MS;
  state.timer = setTimeout(() => void resolveAll(state, list), delayMs);
}

function reportProblems(
  state: ResolverState,
  failed: readonly string[],
  untrusted: readonly string[],
): void {
  const { reportedNames } = state;
  for (const name of failed) {
    if (!reportedNames.has(name)) state.onUnresolved(name);
    reportedNames.add(name);
  }

  const hasUnreported = untrusted.some((name) => !reportedNames.has(name));
  if (hasUnreported) state.onUntrusted(untrusted);
  for (const name of untrusted) reportedNames.add(name);
}

/** Returns true for `::1` and for 127.0.0.0/8, including its IPv4-mapped IPv6 form. */
export function isLoopback(address: string): boolean {
  return address === '::1' || (isIP(address) !== 0 && /^(::ffff:)?127\./.test(address));
}

function literalAddresses(node: ClusterNode): readonly string[] {
  const configured = addressesOf(node);
  return configured.length === 0 && isIP(node.name) !== 0 ? [node.name] : configured;
}

/**
 * Returns all addresses of a node, because a multihomed node may send from any of them. The result
 * is empty if the lookup fails.
 */
async function resolveNode(
  node: ClusterNode,
  resolve: (name: string) => Promise<readonly string[]>,
): Promise<readonly string[]> {
  const literals = literalAddresses(node);
  return literals.length > 0 ? literals : resolve(node.name).catch(() => []);
}

async function lookupAddresses(name: string): Promise<readonly string[]> {
  const found = await lookup(name, { all: true });
  return found.map(({ address }) => address);
}
