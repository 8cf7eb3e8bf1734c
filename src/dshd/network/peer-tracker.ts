/** Keeps the core and the network in sync with the cluster's nodes, both listed and discovered. */
import { addressesOf, type ClusterNode } from '../../core/cluster/cluster.ts';
import type { HandshakeContext } from '../../core/gossip/handshake.ts';
import { createAddressResolver } from './address-resolver.ts';
import { createDiscoverer, type Discoverer } from './discovery.ts';
import type { Engine } from '../engine.ts';
import type { Log } from '../log.ts';
import type { Network } from './network.ts';
import { formatMissingKeyWarning, type Settings } from '../settings/settings.ts';

/** The component that tracks the daemon's peers. */
export interface PeerTracker {
  readonly discoverer: Discoverer;
  /** Applies the current settings. Call this at startup and after each reload. */
  configure(): void;
}

interface PeerTrackerOptions {
  readonly engine: Engine;
  readonly network: Network;
  readonly log: Log;
  getSettings(): Settings;
  getHandshakeContext(): HandshakeContext;
}

/** Returns a tracker, which `configure` starts. */
export function trackPeers(options: PeerTrackerOptions): PeerTracker {
  const { engine, network, log, getSettings } = options;
  let discovered: readonly ClusterNode[] = [];
  const resolver = createAddressResolver({
    onChange: network.setAddresses,
    onUnresolved: (name) => log(`cannot resolve the name of node '${name}'; retrying`),
    onUntrusted: (names) => log(formatMissingKeyWarning(names)),
  });
  const discoverer = createDiscoverer({ ...options, udp: network.udp, onChange });

  function onChange(admitted?: ClusterNode): void {
    updateNetwork();
    if (admitted) network.setAddresses(admitted.id, addressesOf(admitted));
    updateCore();
    if (admitted) engine.dispatch({ type: 'route-opened', node: admitted.id });
  }

  function updateNetwork(): void {
    const { cluster, keys } = getSettings();
    const current = new Set(discoverer.listNodes());
    for (const node of discovered) {
      if (!current.has(node)) network.setAddresses(node.id, []);
    }
    discovered = [...current];
    // Without a key, any local user could impersonate a node through a tunnel. So in that case,
    // no peer may use a tunnel.
    network.setPeers(keys.length > 0 ? [...cluster.peers, ...discovered] : []);
  }

  function updateCore(): void {
    const { cluster: listed, policy, authenticator } = getSettings();
    const cluster = { self: listed.self, peers: [...listed.peers, ...discovered] };
    engine.dispatch({ type: 'configured', cluster, policy, authenticator });
  }

  return {
    discoverer,
    configure() {
      const settings = getSettings();
      discoverer.configure(settings);
      updateNetwork();
      resolver.setNodes(settings.cluster.peers, settings.allowsNonLoopback);
      // The core's first event triggers its first tick, which must reach all peers. That is why the
      // peers' addresses are set first.
      updateCore();
    },
  };
}
