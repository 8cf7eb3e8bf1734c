/**
 * Exchanges packets with other daemons, over UDP or through tunnels. `core/gossip/routes.ts`
 * selects the route.
 */
import type { ClusterNode } from '../core/cluster/cluster.ts';
import { chooseRoute, createRoutes, recordDatagram } from '../core/gossip/routes.ts';
import { TICK_MS } from '../core/gossip/table.ts';
import type { Route } from '../core/wire/control.ts';
import { udpHandshakeMessages } from '../core/wire/tunnel.ts';
import { acceptTunnels, type TunnelOptions } from './tunnels.ts';
import { openDatagramPort } from './udp.ts';

/** The daemon's transport for gossip. Nodes are identified by their numeric IDs. */
export interface Network {
  send(to: number, bytes: Uint8Array): void;
  routeOf(node: number): Route | undefined;
  /** Sets the peers that may be reached through tunnels. */
  setPeers(peers: readonly ClusterNode[]): void;
  /** Replaces the addresses of a node, preferred ones first. */
  setAddresses(node: number, addresses: readonly string[]): void;
  close(): void;
}

interface NetworkOptions extends Omit<TunnelOptions, 'routes'> {
  readonly port: number;
  readonly listen: string | undefined;
}

/**
 * The datagrams of the handshake that tests whether UDP works between two nodes
 * (`core/wire/tunnel.ts`).
 */
const handshakeDatagrams = udpHandshakeMessages.map((text) => Buffer.from(text));

/**
 * Opens the UDP port and the tunnel socket.
 *
 * @throws If either cannot be bound.
 */
export async function openNetwork(options: NetworkOptions): Promise<Network> {
  let routes = createRoutes([]);
  let isOpen = false;
  // Bind the port first: if two daemons start concurrently, only one gets it.
  const udp = await openDatagramPort({ ...options, onDatagram });
  const tunnels = await acceptTunnels({ ...options, routes: () => routes }).catch(
    (error: unknown) => {
      udp.close();
      throw error;
    },
  );
  isOpen = true;
  const timer = setInterval(() => {
    for (const node of routes.keys()) retryUdp(node);
    tunnels.closeUnused();
  }, TICK_MS);

  function onDatagram(from: number | undefined, bytes: Uint8Array): void {
    if (!isOpen) return;
    const route = from === undefined ? undefined : routes.get(from);
    const handshakeStep = handshakeDatagrams.findIndex(
      (each) => each.length === bytes.length && each.equals(bytes),
    );
    if (route) recordDatagram(route, handshakeStep, performance.now());
    if (handshakeStep < 0) options.onPacket(from, bytes);
    else if (from !== undefined && handshakeStep + 1 < handshakeDatagrams.length)
      udp.send(from, handshakeDatagrams[handshakeStep + 1]!);
  }

  function routeOf(node: number): Route | undefined {
    const route = routes.get(node);
    return route && chooseRoute(route, performance.now());
  }

  /** Starts the UDP handshake with a node, unless UDP already reaches that node. */
  function retryUdp(node: number): void {
    if ((routeOf(node) ?? 'udp') !== 'udp') udp.send(node, handshakeDatagrams[0]!);
  }

  return {
    routeOf,
    send(to, bytes) {
      const route = routeOf(to) ?? 'udp';
      // If neither UDP nor a tunnel is known to reach the peer, both are tried.
      if (route !== 'ssh') udp.send(to, bytes);
      if (route !== 'udp') tunnels.send(to, bytes);
    },
    setPeers(peers) {
      routes = createRoutes(peers, routes);
    },
    setAddresses(node, addresses) {
      udp.setAddresses(node, addresses);
      retryUdp(node);
    },
    close() {
      clearInterval(timer);
      udp.close();
      tunnels.close();
    },
  };
}
