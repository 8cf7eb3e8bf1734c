/**
 * The daemon's side of ssh tunnels. The daemon does not run ssh itself. A _relay_, which is a
 * user's process, runs ssh and copies lines of text between ssh and the daemon's tunnel socket
 * (`core/wire/tunnel.ts` defines the lines). Any local user may connect and claim to have a tunnel
 * to any node, so a tunnel is trusted only while it delivers valid packets from that node.
 */
import type { Socket } from 'node:net';
import {
  chooseRoute,
  isTunnelAwaited,
  recordTunnelPacket,
  planTunnels,
  type Routes,
} from '../../core/gossip/routes.ts';
import {
  decodeTunnelLine,
  encodeTunnelLine,
  TUNNEL_LINE_BYTES_MAX,
  TUNNEL_SUFFIX,
} from '../../core/wire/tunnel.ts';
import { createLineSplitter } from '../../os/streams/line-splitter.ts';
import { PUBLIC_SOCKET_MODE, listenOnUnixSocket } from '../sockets/control-socket.ts';

/** The configuration and callbacks of the tunnel server. */
export interface TunnelOptions {
  /** The path of the daemon's control socket. */
  readonly socketPath: string;
  /** The local node's ID. */
  readonly self: number;
  /**
   * Returns the route to each peer. A route records whether the peer is reachable over UDP or
   * through a tunnel.
   */
  routes(): Routes;
  /** Processes a gossip packet, and returns whether it was valid and new. */
  onPacket(from: number | undefined, bytes: Uint8Array): boolean;
  /** Handles a tunnel that claims to lead to a node that neither UDP nor a tunnel reaches yet. */
  onOpen(node: number): void;
}

/** The tunnel socket, with the tunnels that are connected to it. */
export interface Tunnels {
  send(to: number, bytes: Uint8Array): void;
  /** Closes the tunnels that are no longer needed. Call this once per tick. */
  closeUnused(nowMs: number): void;
  close(): void;
}

interface Tunnel {
  readonly socket: Socket;
  /**
   * The node ID that the other end of the tunnel has announced since ssh last connected. The
   * announcement is only a claim, which has not been verified.
   */
  claimedNode: number | undefined;
  /**
   * The node from which a valid packet has arrived through this tunnel. This field stays set when
   * ssh exits, because the relay keeps reconnecting, even while the node is down.
   */
  verifiedNode: number | undefined;
  /** The value of the relay's `dsh-login` line. */
  login?: string;
  lastActiveMs: number;
  /** The number of lines since the last valid packet. */
  linesSinceValidPacket: number;
}

interface TunnelState extends TunnelOptions {
  readonly openTunnels: Set<Tunnel>;
  /** Maps a node ID to the tunnel that delivered the node's last valid packet. */
  readonly tunnelByNode: Map<number, Tunnel>;
  /**
   * Connections on which a process has asked the daemon which tunnels to open, and now waits for
   * those tunnels to come up. The daemon closes the connection to tell the process to stop waiting.
   */
  readonly waitingClients: Set<Socket>;
}

/** The time after which an unused tunnel is closed. */
const IDLE_TIMEOUT_MS = 20_000;
/** The time limit for a tunnel's first login. It allows for a ProxyCommand that takes two minutes. */
const LOGIN_TIMEOUT_MS = 150_000;
/**
 * The number of lines without a valid packet after which a tunnel is closed. The limit allows for a
 * login banner.
 */
const LINES_WITHOUT_PACKET_MAX = 500;

/**
 * Listens for tunnels on a Unix socket next to the control socket.
 *
 * @throws If the socket cannot be bound.
 */
export async function acceptTunnels(options: TunnelOptions): Promise<Tunnels> {
  const state: TunnelState = {
    ...options,
    openTunnels: new Set(),
    tunnelByNode: new Map(),
    waitingClients: new Set(),
  };
  const path = `${options.socketPath}${TUNNEL_SUFFIX}`;
  const server = await listenOnUnixSocket(path, PUBLIC_SOCKET_MODE, (socket) =>
    acceptConnection(state, socket),
  );
  return {
    send: (to, bytes) => send(state, to, bytes),
    closeUnused(nowMs) {
      releaseWaitingClients(state);
      for (const tunnel of state.openTunnels) {
        if (!isNeeded(state, tunnel, nowMs)) tunnel.socket.destroy();
      }
    },
    close() {
      server.close();
      for (const { socket } of state.openTunnels) socket.destroy();
    },
  };
}

function acceptConnection(state: TunnelState, socket: Socket): void {
  const tunnel: Tunnel = {
    socket,
    claimedNode: undefined,
    verifiedNode: undefined,
    lastActiveMs: performance.now(),
    linesSinceValidPacket: 0,
  };
  const splitter = createLineSplitter(TUNNEL_LINE_BYTES_MAX);
  state.openTunnels.add(tunnel);
  writeOrDrop(socket, encodeTunnelLine('node', state.self));

  socket.on('data', (chunk: Buffer) => {
    for (const line of splitter.push(chunk)) {
      if (!socket.destroyed) handleLine(state, tunnel, line);
    }
    if (splitter.error !== undefined) socket.destroy();
  });
  socket.on('end', () => socket.destroy());
  socket.on('error', () => socket.destroy());
  socket.on('close', () => {
    handleDisconnect(state, tunnel);
    state.openTunnels.delete(tunnel);
    state.waitingClients.delete(socket);
  });
}

function handleLine(state: TunnelState, tunnel: Tunnel, line: string): void {
  const [keyword, value = ''] = decodeTunnelLine(line) ?? [];
  const { socket } = tunnel;
  tunnel.linesSinceValidPacket += 1;
  if (tunnel.linesSinceValidPacket > LINES_WITHOUT_PACKET_MAX) {
    socket.destroy();
  } else if (keyword === 'packet') {
    receivePacket(state, tunnel, Buffer.from(value, 'base64'));
  } else if (keyword === 'again') {
    handleDisconnect(state, tunnel);
  } else if (keyword === 'login') {
    tunnel.login = value;
  } else if (keyword === 'node' && tunnel.claimedNode === undefined) {
    receiveClaim(state, tunnel, Number(value));
  } else if (keyword === 'query') {
    respondToQuery(state, socket, value);
  }
}

/** Records the node that a tunnel claims to lead to, and announces the local node in return. */
function receiveClaim(state: TunnelState, tunnel: Tunnel, node: number): void {
  if (isLoggingIn(tunnel)) tunnel.lastActiveMs = performance.now();
  tunnel.claimedNode = node;
  writeOrDrop(tunnel.socket, encodeTunnelLine('node', state.self));

  const route = state.routes().get(node);
  if (route && chooseRoute(route, performance.now()) === 'none') state.onOpen(node);
}

/** Tells a client which tunnels to open, and keeps it waiting for them. */
function respondToQuery(state: TunnelState, socket: Socket, loginKey: string): void {
  const logins = new Set([...state.openTunnels].filter(isLoggingIn).map(({ login }) => login));
  const isUnderWay = (destination: string): boolean => logins.has(`${destination},${loginKey}`);
  const destinations = planTunnels(state.routes(), loginKey, performance.now(), isUnderWay);
  writeOrDrop(socket, destinations.map((each) => encodeTunnelLine('open', each)).join(''));

  state.waitingClients.add(socket);
  releaseWaitingClients(state);
}

/** Returns whether a tunnel has yet to reach a daemon for the first time. */
function isLoggingIn({ claimedNode, verifiedNode }: Tunnel): boolean {
  return claimedNode === undefined && verifiedNode === undefined;
}

function receivePacket(state: TunnelState, tunnel: Tunnel, bytes: Uint8Array): void {
  const { claimedNode = 0 } = tunnel;
  const route = state.routes().get(claimedNode);
  const nowMs = performance.now();
  // Ignore the tunnel while UDP reaches the node. Otherwise a local user could send forged packets
  // that use up the node's rate limit.
  if (!route || chooseRoute(route, nowMs) === 'udp') return;
  const isAccepted = state.onPacket(claimedNode, new Uint8Array(bytes));
  if (!isAccepted) return;

  tunnel.verifiedNode = claimedNode;
  tunnel.lastActiveMs = nowMs;
  tunnel.linesSinceValidPacket = 0;
  state.tunnelByNode.set(claimedNode, tunnel);
  recordTunnelPacket(route, nowMs);
  releaseWaitingClients(state);
}

/**
 * Handles the exit of a tunnel's ssh process. If the tunnel has never delivered a valid packet, its
 * socket is closed, so that the relay does not start ssh again.
 */
function handleDisconnect({ routes, tunnelByNode }: TunnelState, tunnel: Tunnel): void {
  const { verifiedNode, socket } = tunnel;
  tunnel.claimedNode = undefined;
  tunnel.linesSinceValidPacket = 0;
  if (verifiedNode === undefined) {
    socket.destroy();
    return;
  }

  const route = routes().get(verifiedNode);
  if (route && tunnelByNode.get(verifiedNode) === tunnel) route.lastTunnelMs = -Infinity;
}

function releaseWaitingClients({ waitingClients, routes }: TunnelState): void {
  if (waitingClients.size === 0 || isTunnelAwaited(routes(), performance.now())) return;
  for (const socket of waitingClients) socket.end();
  waitingClients.clear();
}

/**
 * Sends a packet through the node's working tunnel. If the node has no working tunnel, sends the
 * packet through every tunnel that claims to lead to the node.
 */
function send(
  { routes, tunnelByNode, openTunnels }: TunnelState,
  to: number,
  bytes: Uint8Array,
): void {
  const hasWorkingTunnel = chooseRoute(routes().get(to)!, performance.now()) === 'ssh';
  const tunnels = hasWorkingTunnel
    ? [tunnelByNode.get(to)!]
    : [...openTunnels].filter(({ claimedNode }) => claimedNode === to);
  for (const { socket } of tunnels) {
    writeOrDrop(socket, encodeTunnelLine('packet', Buffer.from(bytes).toString('base64')));
  }
}

/** Writes to a tunnel, or drops the text if the socket is congested, as UDP would. */
function writeOrDrop(socket: Socket, text: string): void {
  if (socket.writable && !socket.writableNeedDrain) socket.write(text);
}

function isNeeded({ routes }: TunnelState, tunnel: Tunnel, nowMs: number): boolean {
  const timeoutMs = isLoggingIn(tunnel) ? LOGIN_TIMEOUT_MS : IDLE_TIMEOUT_MS;
  if (nowMs - tunnel.lastActiveMs < timeoutMs) return true;

  const route = routes().get(tunnel.verifiedNode ?? 0);
  return route !== undefined && chooseRoute(route, nowMs) === 'none';
}
