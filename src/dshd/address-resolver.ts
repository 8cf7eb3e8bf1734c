/**
 * Finds the IP addresses of the nodes in the cluster file, and retries those that fail.
 *
 * Without a key, the daemon talks only to nodes on loopback addresses, unless the administrator
 * allows more. Otherwise anyone on the network could pretend to be another node.
 */
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import { addressesOf, type ClusterNode } from '../core/cluster/cluster.ts';

const RETRY_MS = 10_000;
/** Names rarely change their addresses, but a daemon runs for months. */
const REFRESH_MS = 300_000;
const LOOKUPS_AT_ONCE = 16;

interface AddressBook {
  /** If `isOpen` is false, nodes that are not on loopback addresses are left out. */
  setNodes(nodes: readonly ClusterNode[], isOpen: boolean): void;
  close(): void;
}

interface AddressBookOptions {
  /** Returns all addresses of a name, and throws if there are none now. Default: the system's resolver. */
  resolve?(name: string): Promise<readonly string[]>;
  /** Called with all addresses of a node when they have changed, preferred ones first. */
  onChange(node: number, addresses: readonly string[]): void;
  onUnresolved(name: string): void;
  /** Called with the nodes that were left out because there is no key. */
  onUntrusted(names: readonly string[]): void;
}

export function createAddressBook(options: AddressBookOptions): AddressBook {
  const { resolve = lookUp, ...handlers } = options;
  let round = 0;
  let timer: NodeJS.Timeout | undefined;
  const known = new Map<number, readonly string[]>();
  const reported = new Set<string>();

  function learn(node: number, addresses: readonly string[]): void {
    if (String(addresses) === String(known.get(node) ?? [])) return;
    known.set(node, addresses);
    handlers.onChange(node, addresses);
  }

  async function resolveAll(
    nodes: readonly ClusterNode[],
    ownRound: number,
    isOpen: boolean,
  ): Promise<void> {
    const waiting = [...nodes];
    const failed: string[] = [];
    const untrusted: string[] = [];
    async function work(): Promise<void> {
      for (let node = waiting.shift(); node; node = waiting.shift()) {
        const all = await resolveNode(node, resolve);
        // A newer cluster file was read in the meantime.
        if (ownRound !== round) return;
        const taken = all.filter((address) => isOpen || isLoopback(address));
        // Each name counts at once, since another one may take seconds.
        if (taken.length > 0) learn(node.id, taken);
        else if (all.length > 0) untrusted.push(node.name);
        else failed.push(node.name);
      }
    }
    await Promise.all(Array.from({ length: LOOKUPS_AT_ONCE }, work));
    if (ownRound !== round) return;
    for (const name of failed) {
      if (!reported.has(name)) handlers.onUnresolved(name);
      reported.add(name);
    }
    const isNews = untrusted.some((name) => !reported.has(name));
    if (isNews) handlers.onUntrusted(untrusted);
    for (const name of untrusted) reported.add(name);
    const waitMs = failed.length > 0 ? RETRY_MS : REFRESH_MS;
    timer = setTimeout(() => void resolveAll(nodes, ownRound, isOpen), waitMs);
  }

  return {
    setNodes(nodes, isOpen) {
      round += 1;
      clearTimeout(timer);
      const ids = new Set(nodes.map(({ id }) => id));
      for (const id of known.keys()) if (!ids.has(id)) learn(id, []);
      for (const node of nodes) {
        // IP addresses need no lookup, so the daemon's first tick already reaches these peers. A name keeps
        // what was found for it until the lookup ends.
        const literals = literalsOf(node);
        const addresses = literals.length > 0 ? literals : (known.get(node.id) ?? []);
        learn(
          node.id,
          addresses.filter((address) => isOpen || isLoopback(address)),
        );
      }
      void resolveAll(nodes, round, isOpen);
    },
    close() {
      round += 1;
      clearTimeout(timer);
    },
  };
}

export function isLoopback(address: string): boolean {
  return address === '::1' || (isIP(address) !== 0 && /^(::ffff:)?127\./.test(address));
}

function literalsOf(node: ClusterNode): readonly string[] {
  const given = addressesOf(node);
  return given.length === 0 && isIP(node.name) !== 0 ? [node.name] : given;
}

/** Empty if no address is found at present. A node with several interfaces may send from any of them. */
async function resolveNode(
  node: ClusterNode,
  resolve: (name: string) => Promise<readonly string[]>,
): Promise<readonly string[]> {
  const literals = literalsOf(node);
  if (literals.length > 0) return literals;
  try {
    return await resolve(node.name);
  } catch {
    return [];
  }
}

async function lookUp(name: string): Promise<readonly string[]> {
  const found = await lookup(name, { all: true });
  return found.map(({ address }) => address);
}
