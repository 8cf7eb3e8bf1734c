/** By which way packets go to each peer: by UDP if that works in both directions, else through a tunnel. */
import type { ClusterNode } from '../cluster/cluster.ts';
import type { Route } from '../wire/control.ts';
import { FAN_OUT_MAX, USABLE_TICKS } from './peers.ts';
import { TICK_MS } from './table.ts';

/** Each peer needs an ssh of its own. With more of them, it also speaks too rarely to be chosen. */
export const TUNNEL_PEERS_MAX = USABLE_TICKS * FAN_OUT_MAX;

/** Nodes may be off. So a command waits only for the first try, or for its caller's first if no node is reached. */
const FIRST_WAIT_MS = 3000;
const PAUSE_MS_MIN = 10_000;
/** Servers lock out those whose logins fail often. */
const PAUSE_MS_MAX = 300_000;
const CALLERS_MAX = 64;

export interface PeerRoute {
  readonly destination: string;
  /** A way by which nothing has come for so long is broken. */
  readonly silentMs: number;
  /** When a datagram last came. */
  udpMs: number;
  /** The peer has begun a check, and has not confirmed our answer. */
  isDeaf: boolean;
  /** When a valid packet last came through a tunnel that is still open. */
  tunnelMs: number;
  awaitedUntilMs: number | undefined;
  /** By caller: one who cannot log in there must not delay the others. */
  readonly attempts: Map<string, { readonly atMs: number; readonly pauseMs: number }>;
}

/** By node id. Empty if the cluster cannot use tunnels. */
export type Routes = ReadonlyMap<number, PeerRoute>;

export function createRoutes(peers: readonly ClusterNode[], previous?: Routes): Routes {
  if (peers.length > TUNNEL_PEERS_MAX) return new Map();
  const silentMs = USABLE_TICKS * TICK_MS * Math.ceil(peers.length / FAN_OUT_MAX);
  const unheard = {
    udpMs: -Infinity,
    isDeaf: false,
    tunnelMs: -Infinity,
    awaitedUntilMs: undefined,
  };
  return new Map(
    peers.map(({ id, destination }) => [
      id,
      { ...unheard, attempts: new Map(), ...previous?.get(id), destination, silentMs },
    ]),
  );
}

export function chooseRoute(
  { udpMs, isDeaf, tunnelMs, silentMs }: PeerRoute,
  nowMs: number,
): Route {
  if (!isDeaf && nowMs - udpMs < silentMs) return 'udp';
  return nowMs - tunnelMs < silentMs ? 'ssh' : 'none';
}

/** @param check its place in `udpChecks`; -1 for any other datagram. */
export function noteDatagram(route: PeerRoute, check: number, nowMs: number): void {
  route.udpMs = nowMs;
  if (check >= 0) route.isDeaf = check === 0;
  if (check > 0) noteReached(route);
}

export function noteTunnelPacket(route: PeerRoute, nowMs: number): void {
  route.tunnelMs = nowMs;
  noteReached(route);
}

function noteReached(route: PeerRoute): void {
  route.awaitedUntilMs = -Infinity;
  if (route.attempts.size > 0) route.attempts.clear();
}

/** The destinations to which this caller should open tunnels now. Notes that it does. */
export function planTunnels(routes: Routes, caller: string, nowMs: number): readonly string[] {
  const isAlone = [...routes.values()].every((route) => chooseRoute(route, nowMs) === 'none');
  return [...routes.values()].flatMap((route) => {
    const { atMs = -Infinity, pauseMs = 0 } = route.attempts.get(caller) ?? {};
    if (chooseRoute(route, nowMs) !== 'none' || nowMs < atMs + pauseMs) return [];
    if (route.attempts.size === CALLERS_MAX) route.attempts.clear();
    const nextMs = Math.min(PAUSE_MS_MAX, Math.max(PAUSE_MS_MIN, 2 * pauseMs));
    route.attempts.set(caller, { atMs: nowMs, pauseMs: nextMs });
    const isFirst = route.awaitedUntilMs === undefined || (isAlone && pauseMs === 0);
    if (isFirst) route.awaitedUntilMs = nowMs + FIRST_WAIT_MS;
    return [route.destination];
  });
}

export function isTunnelAwaited(routes: Routes, nowMs: number): boolean {
  return [...routes.values()].some(({ awaitedUntilMs = -Infinity }) => nowMs < awaitedUntilMs);
}
