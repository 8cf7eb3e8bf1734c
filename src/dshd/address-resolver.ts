/**
 * Resolves the nodes in the cluster file to IP addresses, and retries failed lookups.
 *
 * Without a cluster key, anyone on the network could impersonate a node. A daemon that has no key
 * therefore talks only to nodes on loopback addresses, unless the administrator declares the
 * network trusted.
 */
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import { addressesOf, type ClusterNode } from '../core/cluster/cluster.ts';

const RETRY_MS = 10_000;
/** Addresses rarely change, but a daemon runs for months. */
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
   * Called when the addresses of a node change. Receives the node's ID and all of its addresses,
   * preferred ones first.
   */
  onChange(node: number, addresses: readonly string[]): void;
  /** Called with a name whose lookup has failed. Each name is reported only once. */
  onUnresolved(name: string): void;
  /**
   * Called with the nodes that were skipped because they have no loopback address and
   * `allowsNonLoopback` is false.
   */
  onUntrusted(names: readonly string[]): void;
}

/** Creates a resolver that looks up nodes in the background and refreshes them periodically. */
export function createAddressResolver(options: AddressResolverOptions): AddressResolver {
  const { resolve = lookupAddresses, ...handlers } = options;
  let generation = 0;
  let timer: NodeJS.Timeout | undefined;
  const addressesByNode = new Map<number, readonly string[]>();
  const reportedNames = new Set<string>();

  function updateAddresses(node: number, addresses: readonly string[]): void {
    if (String(addresses) === String(addressesByNode.get(node) ?? [])) return;
    addressesByNode.set(node, addresses);
    handlers.onChange(node, addresses);
  }

  async function resolveAll(
    nodes: readonly ClusterNode[],
    startGeneration: number,
    allowsNonLoopback: boolean,
  ): Promise<void> {
    const queue = [...nodes];
    const failed: string[] = [];
    const untrusted: string[] = [];
    async function resolveQueued(): Promise<void> {
      for (let node = queue.shift(); node; node = queue.shift()) {
        const all = await resolveNode(node, resolve);
        // Discard the result if the cluster file was reloaded during the lookup.
        if (startGeneration !== generation) return;
        const allowed = all.filter((address) => allowsNonLoopback || isLoopback(address));
        // Publish each result immediately, because another lookup may take seconds.
        if (allowed.length > 0) updateAddresses(node.id, allowed);
        else if (all.length > 0) untrusted.push(node.name);
        else failed.push(node.name);
      }
    }
    await Promise.all(Array.from({ length: CONCURRENT_LOOKUPS }, resolveQueued));
    if (startGeneration !== generation) return;
    for (const name of failed) {
      if (!reportedNames.has(name)) handlers.onUnresolved(name);
      reportedNames.add(name);
    }
    const hasUnreported = untrusted.some((name) => !reportedNames.has(name));
    if (hasUnreported) handlers.onUntrusted(untrusted);
    for (const name of untrusted) reportedNames.add(name);
    const delayMs = failed.length > 0 ? RETRY_MS : REFRESH_MS;
    timer = setTimeout(() => void resolveAll(nodes, startGeneration, allowsNonLoopback), delayMs);
  }

  return {
    setNodes(nodes, allowsNonLoopback) {
      generation += 1;
      clearTimeout(timer);
      const ids = new Set(nodes.map(({ id }) => id));
      for (const id of addressesByNode.keys()) if (!ids.has(id)) updateAddresses(id, []);
      for (const node of nodes) {
        // Literal addresses need no lookup, so set them now, in time for the daemon's first tick. A
        // node that is known only by host name keeps its previous addresses until the new lookup
        // completes.
        const literals = literalAddresses(node);
        const addresses = literals.length > 0 ? literals : (addressesByNode.get(node.id) ?? []);
        updateAddresses(
          node.id,
          addresses.filter((address) => allowsNonLoopback || isLoopback(address)),
        );
      }
      void resolveAll(nodes, generation, allowsNonLoopback);
    },
  };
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
