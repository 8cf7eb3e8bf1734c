/**
 * The daemon's ends of tunnels (`core/wire/tunnel.ts`). Any user may connect and name any node. So a tunnel counts only
 * while valid packets of that node come through it.
 */
import type { Socket } from 'node:net';
import {
  chooseRoute,
  isTunnelAwaited,
  noteTunnelPacket,
  planTunnels,
  type Routes,
} from '../core/gossip/routes.ts';
import {
  decodeTunnelLine,
  encodeTunnelLine,
  TUNNEL_LINE_BYTES_MAX,
  TUNNEL_SUFFIX,
} from '../core/wire/tunnel.ts';
import { createLineSplitter } from '../system/line-splitter.ts';
import { everybody, listen } from './control-socket.ts';

export interface TunnelOptions {
  /** Of the daemon's usual socket. */
  readonly socketPath: string;
  /** This node's id. */
  readonly self: number;
  routes(): Routes;
  /** Returns whether the packet is valid and new. */
  onPacket(from: number | undefined, bytes: Uint8Array): boolean;
  /** A tunnel may lead to a node that was not reached. */
  onOpen(node: number): void;
}

interface Tunnels {
  send(to: number, bytes: Uint8Array): void;
  /** Closes what is not needed. Call this once a tick. */
  tidy(): void;
  close(): void;
}

interface Tunnel {
  readonly socket: Socket;
  /** The node that its present ssh says it leads to. */
  named: number | undefined;
  /** The node from which a valid packet came. The user's side goes on connecting there, also while the node is off. */
  proven: number | undefined;
  usedMs: number;
  /** Lines since the last valid packet. */
  refused: number;
}

interface Ends extends TunnelOptions {
  readonly all: Set<Tunnel>;
  /** By node id: through which its last valid packet came. */
  readonly current: Map<number, Tunnel>;
  /** Callers who wait for their tunnels. */
  readonly callers: Set<Socket>;
}

/** Longer than a slow login. */
const UNUSED_MS = 20_000;
/** More than a login prints. */
const REFUSED_MAX = 500;

/** Throws an Error of one line if the socket is not available. */
export async function acceptTunnels(options: TunnelOptions): Promise<Tunnels> {
  const ends: Ends = { ...options, all: new Set(), current: new Map(), callers: new Set() };
  const path = `${options.socketPath}${TUNNEL_SUFFIX}`;
  const server = await listen(path, everybody, (socket) => admit(ends, socket));
  return {
    send: (to, bytes) => send(ends, to, bytes),
    tidy() {
      releaseCallers(ends);
      for (const tunnel of ends.all) if (!isNeeded(ends, tunnel)) tunnel.socket.destroy();
    },
    close() {
      server.close();
      for (const { socket } of ends.all) socket.destroy();
    },
  };
}

function admit(ends: Ends, socket: Socket): void {
  const tunnel: Tunnel = {
    socket,
    named: undefined,
    proven: undefined,
    usedMs: performance.now(),
    refused: 0,
  };
  const splitter = createLineSplitter(TUNNEL_LINE_BYTES_MAX);
  ends.all.add(tunnel);
  write(socket, encodeTunnelLine('node', ends.self));
  socket.on('data', (piece) => {
    for (const line of splitter.push(piece)) if (!socket.destroyed) readLine(ends, tunnel, line);
    if (splitter.error !== undefined) socket.destroy();
  });
  for (const event of ['end', 'error']) socket.on(event, () => socket.destroy());
  socket.on('close', () => {
    interrupt(ends, tunnel);
    ends.all.delete(tunnel);
    ends.callers.delete(socket);
  });
}

function readLine(ends: Ends, tunnel: Tunnel, line: string): void {
  const [word, value = ''] = decodeTunnelLine(line) ?? [];
  const { socket } = tunnel;
  tunnel.refused += 1;
  if (tunnel.refused > REFUSED_MAX) socket.destroy();
  else if (word === 'packet') receive(ends, tunnel, Buffer.from(value, 'base64'));
  else if (word === 'again') interrupt(ends, tunnel);
  else if (word === 'node' && tunnel.named === undefined) {
    tunnel.named = Number(value);
    write(socket, encodeTunnelLine('node', ends.self));
    const route = ends.routes().get(tunnel.named);
    if (route && chooseRoute(route, performance.now()) === 'none') ends.onOpen(tunnel.named);
  } else if (word === 'ask') {
    const destinations = planTunnels(ends.routes(), value, performance.now());
    write(socket, destinations.map((each) => encodeTunnelLine('open', each)).join(''));
    ends.callers.add(socket);
    releaseCallers(ends);
  }
}

function receive(ends: Ends, tunnel: Tunnel, bytes: Uint8Array): void {
  const { named = 0 } = tunnel;
  const route = ends.routes().get(named);
  const nowMs = performance.now();
  // Where UDP works, no user gets the chance to use up the share of packets that a node may send.
  if (!route || chooseRoute(route, nowMs) === 'udp') return;
  if (!ends.onPacket(named, new Uint8Array(bytes))) return;
  Object.assign(tunnel, { proven: named, usedMs: nowMs, refused: 0 });
  ends.current.set(named, tunnel);
  noteTunnelPacket(route, nowMs);
  releaseCallers(ends);
}

/** Its ssh has ended. One that has never worked gets no second try. */
function interrupt({ routes, current }: Ends, tunnel: Tunnel): void {
  const { proven, socket } = tunnel;
  tunnel.named = undefined;
  tunnel.refused = 0;
  if (proven === undefined) return void socket.destroy();
  const route = routes().get(proven);
  if (route && current.get(proven) === tunnel) route.tunnelMs = -Infinity;
}

function releaseCallers({ callers, routes }: Ends): void {
  if (callers.size === 0 || isTunnelAwaited(routes(), performance.now())) return;
  for (const socket of callers) socket.end();
  callers.clear();
}

function send({ routes, current, all }: Ends, to: number, bytes: Uint8Array): void {
  const isWorking = chooseRoute(routes().get(to)!, performance.now()) === 'ssh';
  const tunnels = isWorking ? [current.get(to)!] : [...all].filter(({ named }) => named === to);
  for (const { socket } of tunnels) {
    write(socket, encodeTunnelLine('packet', Buffer.from(bytes).toString('base64')));
  }
}

/** Drops what the socket cannot take, as a network does. */
function write(socket: Socket, text: string): void {
  if (socket.writable && !socket.writableNeedDrain) socket.write(text);
}

function isNeeded({ routes }: Ends, { proven = 0, usedMs }: Tunnel): boolean {
  const route = routes().get(proven);
  const nowMs = performance.now();
  return (
    nowMs - usedMs < UNUSED_MS || (route !== undefined && chooseRoute(route, nowMs) === 'none')
  );
}
