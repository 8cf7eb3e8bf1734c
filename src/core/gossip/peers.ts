/**
 * Gossip parameters: which peers get a packet on a tick, which reports are relayed, and when a node
 * counts as down.
 *
 * In a cluster of N nodes, a daemon sends to F peers per tick and relays K reports to each:
 *
 *     F = min(N - 1, 32)
 *     K = min(64, N - 1 - F)
 *
 * With up to 33 nodes, every node sends to all others, as in the original dsh. Above a few hundred
 * nodes, the cost per node is constant: 21 packets and 29 kB per second.
 */
import type { DaemonState, PeerRotation } from '../state/daemon-state.ts';
import { ageOf, type ReportTable, TICK_MS } from '../state/report-table.ts';
import { RELAYED_REPORTS_MAX } from '../wire/packet.ts';
import { AGE_MS_MAX } from '../wire/load-report.ts';

/** The maximum number of peers that a daemon gossips to on one tick. */
export const FAN_OUT_MAX = 32;
/**
 * The fraction of relayed reports that are picked for being the newest. The rest are picked
 * round-robin.
 */
const FRESHEST_FRACTION = 7 / 8;
/** The age in ticks up to which a load report is used for placement. */
export const USABLE_TICKS = 3;
/**
 * The odds against mistaking a running node for down. `dropTimeoutMs` is chosen so that the chance
 * is one in FALSE_DROP_ODDS.
 */
const FALSE_DROP_ODDS = 1e6;
/**
 * A correction factor for the time that relayed reports take to spread, fitted to simulations of
 * 256 to 2,000 nodes.
 */
const SPREAD_FACTOR = 1.08;
/**
 * The cap on `DaemonState.lateness`. A daemon whose own ticks are late extends its peer timeouts up
 * to eightfold.
 */
export const LATENESS_MAX = 7;

/** Returns how many peers the daemon gossips to on each tick. */
export function fanOut({ roster }: DaemonState): number {
  return Math.min(roster.nodes.length - 1, FAN_OUT_MAX);
}

/**
 * Returns how many reports of other nodes the daemon relays on each tick. It is 0 if every peer is
 * reached directly.
 */
export function relayCount(state: DaemonState): number {
  return Math.min(RELAYED_REPORTS_MAX, state.roster.nodes.length - 1 - fanOut(state));
}

/** Returns the maximum age of a report that can be used for placement. */
export function usableAgeMs({ lateness }: DaemonState): number {
  return USABLE_TICKS * TICK_MS * (1 + lateness);
}

/**
 * Returns the report age at which a node counts as down and is dropped from the report table. If a
 * daemon cannot send to every peer on each tick, this includes the time that a report takes to
 * propagate, directly or through relays.
 */
export function dropTimeoutMs(state: DaemonState): number {
  return (state.dropAfterTicks * TICK_MS + propagationMs(state)) * (1 + state.lateness);
}

/** Returns the time within which a node's report almost certainly arrives, directly or relayed. */
function propagationMs(state: DaemonState): number {
  const count = state.roster.nodes.length;
  const recipients = fanOut(state);
  if (recipients >= count - 1) return 0;
  const directMs = (TICK_MS * Math.log(FALSE_DROP_ODDS)) / -Math.log(1 - recipients / (count - 1));
  const freshestCount = FRESHEST_FRACTION * relayCount(state);
  const spreadMs = (SPREAD_FACTOR * count * TICK_MS) / (recipients * freshestCount);
  return Math.min(directMs, spreadMs * Math.log(FALSE_DROP_ODDS));
}

/**
 * Raises `state.lateness` if this daemon's tick came more than half a tick late, and lowers it
 * otherwise.
 *
 * @see The local health multiplier in Dadgar et al., "Lifeguard: Local Health Awareness for More
 *   Accurate Failure Detection", DSN 2018.
 */
export function updateLateness(state: DaemonState, lateMs: number): void {
  const ticks = Math.round(lateMs / TICK_MS);
  const change = lateMs > TICK_MS / 2 ? Math.max(1, ticks) : -1;
  state.lateness = Math.max(0, Math.min(LATENESS_MAX, state.lateness + change));
}

/**
 * Draws the indexes of the next `count` distinct peers from the rotation, a random order in which
 * each node appears once. Returns all peers if the cluster has fewer than `count`.
 */
export function drawPeers(
  { rotation, selfIndex }: { readonly rotation: PeerRotation; readonly selfIndex: number },
  count: number,
  random: () => number,
): number[] {
  const limit = Math.min(count, rotation.nodeIndexes.length - 1);
  const drawn = new Set<number>();
  while (drawn.size < limit) {
    if (rotation.remaining === 0) rotation.remaining = rotation.nodeIndexes.length;
    const picked = Math.floor(random() * rotation.remaining);
    rotation.remaining -= 1;
    const nodeIndex = rotation.nodeIndexes[picked]!;
    rotation.nodeIndexes[picked] = rotation.nodeIndexes[rotation.remaining]!;
    rotation.nodeIndexes[rotation.remaining] = nodeIndex;
    if (nodeIndex !== selfIndex) drawn.add(nodeIndex);
  }
  return [...drawn];
}

/**
 * Returns the indexes of the peers that get a packet on every tick, besides those whose turn it is.
 * Behind a firewall, a node reaches only the few that have opened a tunnel to it. Nobody relays its
 * reports to them, and in a large cluster their turn comes too seldom to keep it eligible for jobs.
 */
export function listTunnelPeers({ roster, routeOf }: DaemonState): number[] {
  if (!routeOf || roster.nodes.length - 1 <= FAN_OUT_MAX) return [];
  const indexes = roster.nodes.flatMap(({ id }, index) => (routeOf(id) === 'ssh' ? [index] : []));
  return indexes.length <= FAN_OUT_MAX ? indexes : [];
}

/**
 * Picks up to `count` reports to relay, and returns the indexes of their nodes. Most are the newest
 * reports, which keeps the peers' report tables fresh. The rest are picked round-robin, so that no
 * node is omitted forever.
 */
export function pickReportsToRelay(state: DaemonState, count: number, nowMs: number): number[] {
  if (count === 0) return [];
  // A report older than AGE_MS_MAX would overflow the packet's age field and look younger on
  // arrival.
  const maxAgeMs = Math.min(dropTimeoutMs(state), AGE_MS_MAX);
  const picked = pickFreshest(state.table, Math.ceil(count * FRESHEST_FRACTION), maxAgeMs, nowMs);
  return [
    ...picked,
    ...pickRoundRobin(state, count - picked.length, new Set(picked), maxAgeMs, nowMs),
  ];
}

/**
 * Finds the `count` newest reports in one pass, by insertion sort. After the first few hundred
 * nodes an insertion is rare, so 10,000 nodes take about 10,000 comparisons.
 */
function pickFreshest(
  table: ReportTable,
  count: number,
  maxAgeMs: number,
  nowMs: number,
): number[] {
  const nodeIndexes: number[] = [];
  const ages: number[] = [];
  for (let nodeIndex = 0; nodeIndex < table.known.length; nodeIndex += 1) {
    const ageMs = ageOf(table, nodeIndex, nowMs);
    if (ageMs > maxAgeMs || (ages.length === count && ageMs >= ages[count - 1]!)) continue;
    let at = Math.min(ages.length, count - 1);
    for (; at > 0 && ages[at - 1]! > ageMs; at -= 1) {
      ages[at] = ages[at - 1]!;
      nodeIndexes[at] = nodeIndexes[at - 1]!;
    }
    ages[at] = ageMs;
    nodeIndexes[at] = nodeIndex;
  }
  return nodeIndexes;
}

function pickRoundRobin(
  state: DaemonState,
  count: number,
  alreadyPicked: ReadonlySet<number>,
  maxAgeMs: number,
  nowMs: number,
): number[] {
  const { table } = state;
  const nodeIndexes: number[] = [];
  for (let visited = 0; visited < table.known.length && nodeIndexes.length < count; visited += 1) {
    state.relayCursor = (state.relayCursor + 1) % table.known.length;
    const nodeIndex = state.relayCursor;
    if (!alreadyPicked.has(nodeIndex) && ageOf(table, nodeIndex, nowMs) <= maxAgeMs) {
      nodeIndexes.push(nodeIndex);
    }
  }
  return nodeIndexes;
}
