/**
 * Broadcast discovery: maintains the set of nodes that have joined without being in the cluster file.
 *
 * Each daemon broadcasts an announcement, which is step 0 of a handshake (`handshake.ts`). An
 * announcement may be a replay, so it never adds or changes a node. If it contains anything new,
 * the receiver continues the handshake, and both daemons admit each other on the later steps.
 */
import { addressesOf, type ClusterNode } from '../cluster/cluster.ts';
import { parseNodeDescription } from '../cluster/node-description.ts';
import { type Handshake, LAST_STEP, type Nonce } from '../wire/handshake.ts';

/** The time between two announcements of a daemon. */
export const ANNOUNCE_INTERVAL_MS = 5000;
/** How long a name stays protected from other hosts after its node was last seen. */
export const NAME_PROTECTION_MS = 3 * ANNOUNCE_INTERVAL_MS;
/** How long a node may go unseen before it is removed. Until then, users see that it is down. */
export const EXPIRY_MS = 3_600_000;
/**
 * The most discovered nodes. This bounds a daemon's memory, and the broadcasts that every host in
 * the subnet has to process.
 */
export const DISCOVERED_NODES_MAX = 1024;

/** The state of discovery in one subnet. */
export interface Discovery {
  /** The local node's ID. */
  readonly self: number;
  /** The IDs of the peers in the cluster file, which discovery never changes. */
  readonly listedIds: ReadonlySet<number>;
  /** The discovered nodes, by ID. */
  readonly members: Map<number, Member>;
}

interface Member {
  readonly node: ClusterNode;
  readonly description: string;
  /** The nonce of the node's newest handshake packet. */
  nonce: Nonce;
  lastSeenMs: number;
}

/** What the daemon must do about a handshake packet. */
interface Reaction {
  readonly shouldRespond: boolean;
  /** The node that has joined, restarted or changed. Others may have been removed in its favor. */
  readonly admitted?: ClusterNode;
  /** Why the sender cannot join, for the log. */
  readonly warning?: string;
}

/** Returns the state for a cluster file, with those members of `previous` that it does not list. */
export function createDiscovery(
  self: number,
  listedPeers: readonly ClusterNode[],
  previous?: Discovery,
): Discovery {
  const listedIds = new Set(listedPeers.map(({ id }) => id));
  const members = [...(previous?.members ?? [])].filter(
    ([id]) => id !== self && !listedIds.has(id),
  );
  return { self, listedIds, members: new Map(members) };
}

/** Processes a handshake packet that came from the address `source` and passed `isValidHandshake`. */
export function receiveDescription(
  discovery: Discovery,
  handshake: Handshake,
  source: string,
  nowMs: number,
): Reaction {
  const { sender, step, nonce, description } = handshake;
  const node = parseNodeDescription(description, source);
  if (node?.id !== sender) return { shouldRespond: false };

  // A listed node may not list the local one in return, and needs to discover it after a restart.
  if (discovery.listedIds.has(sender)) {
    const hasJustStarted = step === 0 && nonce.uptimeMs < ANNOUNCE_INTERVAL_MS;
    return { shouldRespond: hasJustStarted || step === 1 };
  }

  const member = discovery.members.get(sender);
  if (member && !hasChanged(member, handshake)) {
    if (nonce.uptimeMs > member.nonce.uptimeMs) {
      member.nonce = nonce;
      member.lastSeenMs = nowMs;
    }
    return { shouldRespond: step === 1 };
  }

  if (step === 0) return { shouldRespond: true };
  const outcome = admit(discovery, { node, description, nonce, lastSeenMs: nowMs });
  return { shouldRespond: step < LAST_STEP, ...outcome };
}

/** Records a valid gossip datagram from a node, because Wi-Fi networks lose many broadcasts. */
export function markSeen({ members }: Discovery, node: number, nowMs: number): void {
  const member = members.get(node);
  if (member) member.lastSeenMs = nowMs;
}

/** Removes the nodes that have expired, and returns whether there were any. */
export function expireMembers({ members }: Discovery, nowMs: number): boolean {
  const { size } = members;
  for (const [id, { lastSeenMs }] of members) {
    if (nowMs - lastSeenMs > EXPIRY_MS) members.delete(id);
  }
  return members.size < size;
}

/** Returns whether a packet is from another run of the member's daemon, or has a newer description. */
function hasChanged(member: Member, { nonce, description }: Handshake): boolean {
  if (nonce.runId !== member.nonce.runId) return true;
  return description !== member.description && nonce.uptimeMs > member.nonce.uptimeMs;
}

function admit(discovery: Discovery, candidate: Member): Omit<Reaction, 'shouldRespond'> {
  const { node } = candidate;
  const refusal = findRefusal(discovery, candidate);
  if (refusal) return { warning: `ignoring node ${node.name} at ${node.destination}: ${refusal}` };
  // Otherwise, ssh would reach the address's new owner when it is meant to reach the previous one.
  for (const [id, other] of discovery.members) {
    if (other.node.destination === node.destination) discovery.members.delete(id);
  }
  discovery.members.set(node.id, candidate);
  return { admitted: node };
}

function findRefusal({ self, members }: Discovery, candidate: Member): string | undefined {
  const { node, nonce, lastSeenMs: nowMs } = candidate;
  const fix = 'give one of them another name with dshd --name';
  if (node.id === self) return `the local node has the same name; ${fix}`;
  const holder = members.get(node.id);
  if (!holder) {
    return members.size < DISCOVERED_NODES_MAX
      ? undefined
      : `${DISCOVERED_NODES_MAX} nodes have been discovered already; list it in the cluster file`;
  }
  const isSameHost =
    holder.nonce.runId === nonce.runId || addressesOf(holder.node).includes(node.destination);
  if (isSameHost || nowMs - holder.lastSeenMs > NAME_PROTECTION_MS) return undefined;
  return `its name conflicts with ${holder.node.name} at ${holder.node.destination}; ${fix}`;
}
