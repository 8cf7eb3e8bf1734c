/**
 * Exchanges packets with other daemons, over UDP or through tunnels. `core/gossip/routes.ts`
 * selects the route.
 */
import type { ClusterNode } from '../../core/cluster/cluster.ts';
import {
  continueHandshake,
  type HandshakeContext,
  isValidHandshake,
  startHandshake,
} from '../../core/gossip/handshake.ts';
import {
  chooseRoute,
  createRoutes,
  isAddressInUse,
  recordDatagram,
  recordHandshake,
  type Routes,
} from '../../core/gossip/routes.ts';
import { TICK_MS } from '../../core/state/report-table.ts';
import type { Route } from '../../core/wire/node-status.ts';
import { decodeHandshake, type Handshake, LAST_STEP } from '../../core/wire/handshake.ts';
import { acceptTunnels, type TunnelOptions, type Tunnels } from './tunnels.ts';
import { type DatagramPort, openDatagramPort } from './udp.ts';

/** The daemon's transport for gossip. Nodes are identified by their numeric IDs. */
export interface Network {
  readonly udp: DatagramPort;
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
  getHandshakeContext(): HandshakeContext;
  /** Handles each valid handshake packet that belongs to discovery, given its source address. */
  onDescription(handshake: Handshake, source: string): void;
  /** Records that a valid gossip packet has arrived from a node over UDP. */
  onSeen(node: number): void;
}

interface NetworkState {
  readonly options: NetworkOptions;
  readonly udp: DatagramPort;
  readonly tunnels: Tunnels;
  getRoutes(): Routes;
}

interface Datagram {
  readonly from: number | undefined;
  readonly bytes: Uint8Array;
  readonly source: string;
}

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
  const state: NetworkState = { options, udp, tunnels, getRoutes: () => routes };
  isOpen = true;

  setInterval(() => {
    for (const node of routes.keys()) retryUdp(state, node);
    tunnels.closeUnused(performance.now());
  }, TICK_MS);

  function onDatagram(from: number | undefined, bytes: Uint8Array, source: string): void {
    if (isOpen) receiveDatagram(state, { from, bytes, source });
  }

  return {
    udp,
    routeOf: (node) => routeOf(state, node),
    send: (to, bytes) => send(state, to, bytes),
    setPeers(peers) {
      routes = createRoutes(peers, routes);
    },
    setAddresses(node, addresses) {
      udp.setAddresses(node, addresses);
      retryUdp(state, node);
    },
    close() {
      udp.close();
      tunnels.close();
    },
  };
}

function routeOf({ getRoutes }: NetworkState, node: number): Route | undefined {
  const route = getRoutes().get(node);
  return route && chooseRoute(route, performance.now());
}

/** Starts the UDP handshake with a node, unless UDP already reaches that node. */
function retryUdp(state: NetworkState, node: number): void {
  const address = state.udp.addressOf(node);
  if (address === undefined) return;
  const route = routeOf(state, node) ?? 'udp';
  if (route === 'udp') return;
  state.udp.sendTo(address, startHandshake(state.options.getHandshakeContext(), node));
}

function send(state: NetworkState, to: number, bytes: Uint8Array): void {
  const { udp, tunnels, getRoutes } = state;
  const route = routeOf(state, to) ?? 'udp';
  if (route !== 'udp') tunnels.send(to, bytes);

  const address = udp.addressOf(to);
  if (route === 'ssh' || address === undefined) return;
  // Without a known route, UDP is tried too, unless the address has proved to be another node's.
  if (route === 'udp' || !isAddressInUse(getRoutes(), address, performance.now())) {
    udp.sendTo(address, bytes);
  }
}

/** Processes a datagram. Only a valid one counts as evidence that UDP reaches its sender. */
function receiveDatagram(state: NetworkState, datagram: Datagram): void {
  const handshake = decodeHandshake(datagram.bytes);
  if (handshake) receiveHandshake(state, datagram, handshake);
  else receiveGossip(state, datagram);
}

function receiveHandshake(
  { options, udp, getRoutes }: NetworkState,
  { from, bytes, source }: Datagram,
  handshake: Handshake,
): void {
  const context = options.getHandshakeContext();
  if (!isValidHandshake(context, handshake, bytes)) return;
  if (handshake.description !== '') {
    options.onDescription(handshake, source);
    return;
  }
  if (from === undefined) return;

  const route = getRoutes().get(from);
  if (route) recordHandshake(route, handshake.step, source, context.nowMs);

  // Respond to the address that gossip goes to, which may differ from `source`.
  const address = udp.addressOf(from);
  if (address !== undefined && handshake.step < LAST_STEP) {
    udp.sendTo(address, continueHandshake(context, handshake));
  }
}

function receiveGossip(
  { options, getRoutes }: NetworkState,
  { from, bytes, source }: Datagram,
): void {
  const isAccepted = options.onPacket(from, bytes);
  if (!isAccepted || from === undefined) return;

  const route = getRoutes().get(from);
  if (route) recordDatagram(route, source, performance.now());
  options.onSeen(from);
}
