/** Chooses the route to each peer: UDP if it works in both directions, otherwise an ssh tunnel. */
import type { ClusterNode } from '../cluster/cluster.ts';
import type { Route } from '../wire/node-status.ts';
import { FAN_OUT_MAX, USABLE_TICKS } from './peers.ts';
import { TICK_MS } from '../state/report-table.ts';

/** The most peers with which tunnels are used, because each needs its own ssh process. */
const TUNNEL_PEERS_MAX = 320;

/**
 * How long a command waits for tunnels to open. Commands wait for the first tunnel attempt to each
 * peer since the daemon started, but not for retries, because the peer may be powered off. If no
 * peer is reachable, they also wait for each user's first attempt (see `loginId` in `planTunnels`).
 */
const TUNNEL_WAIT_MS = 3000;
const BACKOFF_MS_MIN = 10_000;
/**
 * The longest delay between tunnel attempts. Retries must become rare, because ssh servers ban
 * clients whose logins fail too often.
 */
const BACKOFF_MS_MAX = 300_000;
/** The most login IDs for which a peer's tunnel attempts are remembered (see `planTunnels`). */
const LOGIN_IDS_MAX = 64;

/** The reachability of one peer. Times are on the monotonic clock. */
export interface PeerRoute {
  readonly destination: string;
  /** How long a route may deliver nothing before it is considered broken. */
  readonly timeoutMs: number;
  /** When a valid datagram last arrived. */
  lastUdpMs: number;
  /** The address from which that datagram came. */
  lastSource?: string;
  /**
   * Whether the peer has started the handshake that tests UDP (`handshake.ts`) but has not
   * confirmed the response, so UDP may work in one direction only.
   */
  isOneWay: boolean;
  /** When a valid packet last arrived through a tunnel that is still open. */
  lastTunnelMs: number;
  /**
   * The time until which commands wait for a tunnel to this peer to open. Undefined before the
   * first attempt.
   */
  awaitedUntilMs: number | undefined;
  /**
   * The last tunnel attempt for each login ID (see `planTunnels`). Attempts are kept separate so
   * that a user who cannot log in to the peer does not delay other users.
   */
  readonly attempts: Map<string, { readonly atMs: number; readonly backoffMs: number }>;
}

/** The routes by node ID. Empty if the cluster is too large for tunnels. */
export type Routes = ReadonlyMap<number, PeerRoute>;

/** Returns the routes to `peers`, preserving the state of peers that are also in `previous`. */
export function createRoutes(peers: readonly ClusterNode[], previous?: Routes): Routes {
  if (peers.length > TUNNEL_PEERS_MAX) return new Map();
  const timeoutMs = USABLE_TICKS * TICK_MS * Math.ceil(peers.length / FAN_OUT_MAX);
  const initial = {
    lastUdpMs: -Infinity,
    isOneWay: false,
    lastTunnelMs: -Infinity,
    awaitedUntilMs: undefined,
  };
  return new Map(
    peers.map(({ id, destination }) => [
      id,
      { ...initial, attempts: new Map(), ...previous?.get(id), destination, timeoutMs },
    ]),
  );
}

/** Returns the route that currently works, preferring UDP. */
export function chooseRoute(
  { lastUdpMs, isOneWay, lastTunnelMs, timeoutMs }: PeerRoute,
  nowMs: number,
): Route {
  if (!isOneWay && nowMs - lastUdpMs < timeoutMs) return 'udp';
  return nowMs - lastTunnelMs < timeoutMs ? 'ssh' : 'none';
}

/** Returns whether UDP currently reaches any peer at `address`. */
export function isAddressInUse(routes: Routes, address: string, nowMs: number): boolean {
  return [...routes.values()].some(
    (route) => route.lastSource === address && chooseRoute(route, nowMs) === 'udp',
  );
}

/** Records that a datagram, both authentic and new, arrived from the peer at the address `source`. */
export function recordDatagram(route: PeerRoute, source: string, nowMs: number): void {
  route.lastUdpMs = nowMs;
  route.lastSource = source;
}

/** Records a valid step of a handshake with the peer. */
export function recordHandshake(
  route: PeerRoute,
  step: number,
  source: string,
  nowMs: number,
): void {
  route.isOneWay = step === 0;
  if (route.isOneWay) return;
  recordDatagram(route, source, nowMs);
  markReached(route);
}

/** Records that a valid packet arrived from the peer through a tunnel. */
export function recordTunnelPacket(route: PeerRoute, nowMs: number): void {
  route.lastTunnelMs = nowMs;
  markReached(route);
}

function markReached(route: PeerRoute): void {
  route.awaitedUntilMs = -Infinity;
  if (route.attempts.size > 0) route.attempts.clear();
}

/**
 * Returns the ssh destinations to which a user's process should open tunnels now, and records the
 * attempts with exponential backoff.
 *
 * @param loginId An opaque string that identifies the user and their ssh setup. Each login ID has
 *   its own backoff.
 * @param isLoggingIn Returns whether the previous attempt for a destination is still in progress.
 */
export function planTunnels(
  routes: Routes,
  loginId: string,
  nowMs: number,
  isLoggingIn?: (destination: string) => boolean,
): readonly string[] {
  const isIsolated = [...routes.values()].every((route) => chooseRoute(route, nowMs) === 'none');
  const destinations: string[] = [];
  for (const route of routes.values()) {
    const { atMs = -Infinity, backoffMs = 0 } = route.attempts.get(loginId) ?? {};
    if (chooseRoute(route, nowMs) !== 'none' || nowMs < atMs + backoffMs) continue;
    if (isLoggingIn?.(route.destination)) continue;

    if (route.attempts.size === LOGIN_IDS_MAX) route.attempts.clear();
    const nextBackoffMs = Math.min(BACKOFF_MS_MAX, Math.max(BACKOFF_MS_MIN, 2 * backoffMs));
    route.attempts.set(loginId, { atMs: nowMs, backoffMs: nextBackoffMs });
    const shouldWait = route.awaitedUntilMs === undefined || (isIsolated && backoffMs === 0);
    if (shouldWait) route.awaitedUntilMs = nowMs + TUNNEL_WAIT_MS;
    destinations.push(route.destination);
  }
  return destinations;
}

/** Returns whether commands should still wait for a tunnel that is being opened. */
export function isTunnelAwaited(routes: Routes, nowMs: number): boolean {
  return [...routes.values()].some(({ awaitedUntilMs = -Infinity }) => nowMs < awaitedUntilMs);
}
