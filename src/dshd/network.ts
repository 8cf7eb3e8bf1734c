/** Carries packets to and from the other daemons, by UDP or through tunnels; `core/gossip/routes.ts` says which. */
import type { ClusterNode } from '../core/cluster/cluster.ts';
import { chooseRoute, createRoutes, noteDatagram } from '../core/gossip/routes.ts';
import { TICK_MS } from '../core/gossip/table.ts';
import type { Route } from '../core/wire/control.ts';
import { udpChecks } from '../core/wire/tunnel.ts';
import { acceptTunnels, type TunnelOptions } from './tunnels.ts';
import { openDatagramPort } from './udp.ts';

export interface Network {
  send(to: number, bytes: Uint8Array): void;
  routeOf(node: number): Route | undefined;
  /** The peers that may be reached through tunnels. */
  setPeers(peers: readonly ClusterNode[]): void;
  /** Replaces the addresses of a node, preferred ones first. */
  setAddresses(node: number, addresses: readonly string[]): void;
  close(): void;
}

interface NetworkOptions extends Omit<TunnelOptions, 'routes'> {
  readonly port: number;
  readonly listen: string | undefined;
}

const checks = udpChecks.map((text) => Buffer.from(text));

/** Throws an Error of one line if the port or the socket is not available. */
export async function openNetwork(options: NetworkOptions): Promise<Network> {
  let routes = createRoutes([]);
  let isOpen = false;
  // The port comes first, since only one of two daemons that start at once gets it.
  const udp = await openDatagramPort({ ...options, onDatagram });
  const tunnels = await acceptTunnels({ ...options, routes: () => routes }).catch(
    (error: unknown) => {
      udp.close();
      throw error;
    },
  );
  isOpen = true;
  const timer = setInterval(() => {
    for (const node of routes.keys()) checkUdp(node);
    tunnels.tidy();
  }, TICK_MS);

  function onDatagram(from: number | undefined, bytes: Uint8Array): void {
    if (!isOpen) return;
    const route = from === undefined ? undefined : routes.get(from);
    const check = checks.findIndex((each) => each.length === bytes.length && each.equals(bytes));
    if (route) noteDatagram(route, check, performance.now());
    if (check < 0) options.onPacket(from, bytes);
    else if (from !== undefined && check + 1 < checks.length) udp.send(from, checks[check + 1]!);
  }

  function routeOf(node: number): Route | undefined {
    const route = routes.get(node);
    return route && chooseRoute(route, performance.now());
  }

  function checkUdp(node: number): void {
    if ((routeOf(node) ?? 'udp') !== 'udp') udp.send(node, checks[0]!);
  }

  return {
    routeOf,
    send(to, bytes) {
      const route = routeOf(to) ?? 'udp';
      if (route !== 'ssh') udp.send(to, bytes);
      if (route !== 'udp') tunnels.send(to, bytes);
    },
    setPeers(peers) {
      routes = createRoutes(peers, routes);
    },
    setAddresses(node, addresses) {
      udp.setAddresses(node, addresses);
      checkUdp(node);
    },
    close() {
      clearInterval(timer);
      udp.close();
      tunnels.close();
    },
  };
}
