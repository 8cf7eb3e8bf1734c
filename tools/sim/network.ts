/**
 * Simulates the network between nodes. Each packet is independently lost, duplicated or delayed, so
 * packets can be reordered. Links can be cut in one or both directions.
 */
import { type Authenticator, MAC_BYTES, packetOffsets } from '../../src/core/wire/packet.ts';
import type { VirtualClock } from './clock.ts';
import { exponential, type Random } from './random.ts';

/** The loss and delay parameters of the network. */
export interface NetworkConditions {
  /** Probabilities per packet, from 0 to 1. */
  loss: number;
  duplication: number;
  /** The probability that a packet gets an extra delay, whose mean is `reorderDelayMs`. */
  reordering: number;
  reorderDelayMs: number;
  /** The minimum delay. An exponentially distributed delay with the mean `jitterMs` is added. */
  delayMs: number;
  jitterMs: number;
  /** By node index: the round-trip time that the node's own link, such as a VPN, adds. */
  linkRttsMs: readonly number[];
}

/** An idle switched network, with a round-trip time of about 0.25 ms. */
export const idleNetwork: NetworkConditions = {
  loss: 0,
  duplication: 0,
  reordering: 0,
  reorderDelayMs: 100,
  delayMs: 0.1,
  jitterMs: 0.03,
  linkRttsMs: [],
};

/** A packet in flight. `from` and `to` are node indexes. */
export interface Datagram {
  readonly from: number;
  readonly to: number;
  readonly bytes: Uint8Array;
  readonly sentMs: number;
}

/** A simulated network. */
export interface Network {
  readonly conditions: NetworkConditions;
  send(from: number, to: number, bytes: Uint8Array): void;
  /** Delivers a packet after a delay, bypassing loss and cut links. The sender may be spoofed. */
  inject(datagram: Datagram, delayMs: number): void;
  cut(from: number, to: number): void;
  restore(from: number, to: number): void;
  restoreAll(): void;
  /** The hook that runs for each packet that is sent. Returning true drops the packet. */
  onSend: ((datagram: Datagram) => boolean) | undefined;
  /** The totals of packets and bytes sent, and the longest delay of any packet so far. */
  readonly counts: { packets: number; bytes: number; longestDelayMs: number };
}

/** Creates a network that calls `deliver` for each packet that arrives. */
export function createNetwork(
  clock: VirtualClock,
  random: Random,
  conditions: NetworkConditions,
  deliver: (datagram: Datagram) => void,
): Network {
  const cutLinks = new Set<number>();
  const counts = { packets: 0, bytes: 0, longestDelayMs: 0 };
  const network: Network = {
    conditions: { ...conditions },
    counts,
    onSend: undefined,
    send(from, to, bytes) {
      const datagram = { from, to, bytes, sentMs: clock.nowMs() };
      counts.packets += 1;
      counts.bytes += bytes.byteLength;
      if (network.onSend?.(datagram) === true || isLost(from, to)) return;
      network.inject(datagram, drawDelayMs(datagram));
      if (drawBoolean(network.conditions.duplication)) {
        network.inject(datagram, drawDelayMs(datagram));
      }
    },
    inject(datagram, delayMs) {
      counts.longestDelayMs = Math.max(counts.longestDelayMs, delayMs);
      clock.after(delayMs, () => deliver(datagram));
    },
    cut: (from, to) => void cutLinks.add(linkKey(from, to)),
    restore: (from, to) => void cutLinks.delete(linkKey(from, to)),
    restoreAll: () => cutLinks.clear(),
  };

  function isLost(from: number, to: number): boolean {
    return (
      (cutLinks.size > 0 && cutLinks.has(linkKey(from, to))) || drawBoolean(network.conditions.loss)
    );
  }

  function drawDelayMs({ from, to }: Datagram): number {
    const { delayMs, jitterMs, reordering, reorderDelayMs, linkRttsMs } = network.conditions;
    const extraDelayMs = drawBoolean(reordering) ? exponential(random, reorderDelayMs) : 0;
    const linkDelayMs = ((linkRttsMs[from] ?? 0) + (linkRttsMs[to] ?? 0)) / 2;
    return delayMs + linkDelayMs + exponential(random, jitterMs) + extraDelayMs;
  }

  function drawBoolean(probability: number): boolean {
    return probability > 0 && random() < probability;
  }

  return network;
}

/** An upper bound on the size of a cluster. */
const NODES_MAX = 2 ** 16;

function linkKey(from: number, to: number): number {
  return from * NODES_MAX + to;
}

const KEY_ID = 1;

/**
 * Returns an authenticator that replaces the daemons' HMAC with a keyed checksum, which takes a
 * hundredth of the CPU time. A checksum suffices because simulated attackers only corrupt and
 * replay packets.
 */
export function createAuthenticator(secret: number): Authenticator {
  return {
    seal(packet, receiver) {
      packet[packetOffsets.keyId] = KEY_ID;
      const mac = checksum(packet, receiver, secret);
      for (let at = 0; at < MAC_BYTES; at += 1) packet[packetOffsets.mac + at] = byteOf(mac, at);
    },
    open(packet, receiver) {
      if (packet[packetOffsets.keyId] !== KEY_ID) return 'unknown-key';
      const mac = checksum(packet, receiver, secret);
      for (let at = 0; at < MAC_BYTES; at += 1) {
        if (packet[packetOffsets.mac + at] !== byteOf(mac, at)) return 'forged';
      }
      return undefined;
    },
  };
}

/** Computes two variants of FNV-1a over the whole packet except the MAC field. */
function checksum(packet: Uint8Array, receiver: number, secret: number): [number, number] {
  let a = 0x811c9dc5 ^ secret ^ receiver;
  let b = 0x9e3779b9 ^ receiver;
  for (let at = 0; at < packet.byteLength; at += 1) {
    if (at === packetOffsets.mac) at += MAC_BYTES;
    a = Math.imul(a ^ packet[at]!, 0x01000193);
    b = Math.imul(b ^ packet[at]! ^ (a >>> 13), 0x85ebca6b);
  }
  return [a, b];
}

function byteOf([a, b]: readonly [number, number], at: number): number {
  return ((at & 4 ? b : a) >>> (8 * (at & 3))) & 0xff;
}
