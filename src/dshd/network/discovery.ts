/** Connects broadcast discovery (`core/gossip/discovery.ts`) to the UDP port and a timer. */
import { networkInterfaces } from 'node:os';
import type { ClusterNode } from '../../core/cluster/cluster.ts';
import { describeNode } from '../../core/cluster/node-description.ts';
import { findSubnetAddresses } from '../../core/cluster/subnet.ts';
import {
  ANNOUNCE_INTERVAL_MS,
  createDiscovery,
  type Discovery,
  expireMembers,
  markSeen,
  receiveDescription,
} from '../../core/gossip/discovery.ts';
import {
  continueHandshake,
  type HandshakeContext,
  startHandshake,
} from '../../core/gossip/handshake.ts';
import { ANY_NODE, type Handshake } from '../../core/wire/handshake.ts';
import { describeReason } from '../../os/system-error.ts';
import type { Log } from '../log.ts';
import type { Settings } from '../settings/settings.ts';
import type { DatagramPort } from './udp.ts';

/** Finds the nodes that the cluster file does not list. Idle unless it has a broadcast address. */
export interface Discoverer {
  /** Applies new settings, which may remove nodes. Does not call `onChange`. */
  configure(settings: Settings): void;
  listNodes(): readonly ClusterNode[];
  /** Processes a valid handshake packet that has a description. */
  receive(handshake: Handshake, source: string): void;
  /** Records a valid gossip datagram from a node. */
  markSeen(node: number): void;
}

interface DiscovererOptions {
  readonly udp: DatagramPort;
  readonly log: Log;
  getHandshakeContext(): HandshakeContext;
  /** Handles a change of `listNodes`, given the node that was added or updated, if any. */
  onChange(admitted?: ClusterNode): void;
}

interface DiscovererState extends DiscovererOptions {
  readonly broadcast: string;
  readonly self: ClusterNode;
  readonly discovery: Discovery;
  readonly loggedWarnings: Set<string>;
  /** The local node's description. Undefined while the node is not in the subnet. */
  description?: string | undefined;
}

/** The most warnings that are logged between two reloads. */
const WARNINGS_MAX = 100;

/** Returns a discoverer, which `configure` starts. */
export function createDiscoverer(options: DiscovererOptions): Discoverer {
  let state: DiscovererState | undefined;
  setInterval(() => {
    if (!state) return;
    announce(state);
    const hasChanged = expireMembers(state.discovery, performance.now());
    if (hasChanged) options.onChange();
  }, ANNOUNCE_INTERVAL_MS);

  return {
    configure({ cluster: { self, peers }, broadcast }) {
      if (broadcast !== state?.broadcast) {
        state = undefined;
        options.udp.disableBroadcast();
      }
      if (broadcast === undefined) return;
      const discovery = createDiscovery(self.id, peers, state?.discovery);
      state = { ...options, broadcast, self, discovery, loggedWarnings: new Set() };
      announce(state);
    },
    listNodes: () => [...(state?.discovery.members.values() ?? [])].map(({ node }) => node),
    receive(handshake, source) {
      if (state) receive(state, handshake, source);
    },
    markSeen(node) {
      if (state) markSeen(state.discovery, node, performance.now());
    },
  };
}

/** Broadcasts an announcement. Reads the interfaces each time, because DHCP may change them. */
function announce(state: DiscovererState): void {
  const { udp, broadcast } = state;
  const addresses = readSubnetAddresses(state);
  state.description = addresses.length > 0 ? describeNode(state.self, addresses) : undefined;
  if (state.description === undefined) {
    warnOnce(
      state,
      `broadcast=${broadcast}: dshd has no address in that subnet, so discovery is paused; compare with brd in the output of ip address`,
    );
    return;
  }

  udp.enableBroadcast(broadcast, (error) =>
    warnOnce(
      state,
      `cannot receive broadcasts to ${broadcast}: ${describeReason(error)}; retrying`,
    ),
  );
  udp.sendTo(broadcast, startHandshake(state.getHandshakeContext(), ANY_NODE, state.description));
}

function readSubnetAddresses(state: DiscovererState): readonly string[] {
  try {
    const interfaces = Object.values(networkInterfaces())
      .flatMap((addresses) => addresses ?? [])
      .filter(({ family }) => family === 'IPv4');
    return findSubnetAddresses(state.broadcast, interfaces, state.udp.boundAddress);
  } catch (error) {
    warnOnce(state, `cannot list the network interfaces: ${describeReason(error)}; retrying`);
    return [];
  }
}

function receive(state: DiscovererState, handshake: Handshake, source: string): void {
  const { description, discovery, udp } = state;
  if (description === undefined) return;

  const context = state.getHandshakeContext();
  const reaction = receiveDescription(discovery, handshake, source, context.nowMs);
  // Respond first, so that the peer knows the local node before it receives gossip from it.
  if (reaction.shouldRespond) {
    udp.sendTo(source, continueHandshake(context, handshake, description));
  }
  if (reaction.warning !== undefined) warnOnce(state, reaction.warning);

  if (!reaction.admitted) return;
  state.log(`discovered node ${reaction.admitted.name} at ${source}`);
  state.onChange(reaction.admitted);
}

function warnOnce({ loggedWarnings, log }: DiscovererState, warning: string): void {
  if (loggedWarnings.has(warning) || loggedWarnings.size === WARNINGS_MAX) return;
  loggedWarnings.add(warning);
  log(warning);
}
