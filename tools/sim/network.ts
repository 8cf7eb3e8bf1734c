/**
 * The network between the nodes. Each packet is lost, duplicated or delayed on its own, so
 * packets can overtake each other. Links can be cut in one direction or both.
 */
import { type Authenticator, MAC_BYTES, packetOffsets } from '../../src/core/wire/packet.ts';
import type { Agenda } from './clock.ts';
import { exponential, type Random } from './random.ts';

export interface NetworkRules {
  /** Shares of the packets, 0 to 1. */
  loss: number;
  duplication: number;
  /** Share of the packets that are delayed by another `holdUpMs` on average. */
  reordering: number;
  holdUpMs: number;
  /** The minimum delay; a random part is added. */
  delayMs: number;
  jitterMs: number;
}

/** An idle switched network: a round trip takes about a quarter of a millisecond. */
export const calmNetwork: NetworkRules = {
  loss: 0,
  duplication: 0,
  reordering: 0,
  holdUpMs: 100,
  delayMs: 0.1,
  jitterMs: 0.03,
};

export interface Datagram {
  readonly from: number;
  readonly to: number;
  readonly bytes: Uint8Array;
  readonly sentMs: number;
}

export interface Network {
  readonly rules: NetworkRules;
  send(from: number, to: number, bytes: Uint8Array): void;
  /** Sends a packet unchanged, whatever its stated sender. */
  inject(datagram: Datagram, delayMs: number): void;
  cut(from: number, to: number): void;
  mend(from: number, to: number): void;
  mendAll(): void;
  /** Called for each packet; true: drop it. */
  onSend: ((datagram: Datagram) => boolean) | undefined;
  readonly counts: { packets: number; bytes: number; longestMs: number };
}

export function createNetwork(
  agenda: Agenda,
  random: Random,
  rules: NetworkRules,
  deliver: (datagram: Datagram) => void,
): Network {
  const cuts = new Set<number>();
  const counts = { packets: 0, bytes: 0, longestMs: 0 };
  const network: Network = {
    rules: { ...rules },
    counts,
    onSend: undefined,
    send(from, to, bytes) {
      const datagram = { from, to, bytes, sentMs: agenda.nowMs() };
      counts.packets += 1;
      counts.bytes += bytes.byteLength;
      if (network.onSend?.(datagram) === true || isLost(from, to)) return;
      network.inject(datagram, drawDelayMs());
      if (chance(network.rules.duplication)) network.inject(datagram, drawDelayMs());
    },
    inject(datagram, delayMs) {
      counts.longestMs = Math.max(counts.longestMs, delayMs);
      agenda.after(delayMs, () => deliver(datagram));
    },
    cut: (from, to) => void cuts.add(linkOf(from, to)),
    mend: (from, to) => void cuts.delete(linkOf(from, to)),
    mendAll: () => cuts.clear(),
  };

  function isLost(from: number, to: number): boolean {
    return (cuts.size > 0 && cuts.has(linkOf(from, to))) || chance(network.rules.loss);
  }

  function drawDelayMs(): number {
    const { delayMs, jitterMs, reordering, holdUpMs } = network.rules;
    const heldUpMs = chance(reordering) ? exponential(random, holdUpMs) : 0;
    return delayMs + exponential(random, jitterMs) + heldUpMs;
  }

  function chance(share: number): boolean {
    return share > 0 && random() < share;
  }

  return network;
}

/** More than a cluster can have. */
const NODES_MAX = 2 ** 16;

function linkOf(from: number, to: number): number {
  return from * NODES_MAX + to;
}

const KEY_ID = 1;

/**
 * Authenticates packets as the daemons' HMAC does, but by a checksum with a secret, at a hundredth of the cost.
 * Simulated attackers change and replay packets; they do not break ciphers.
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

/** FNV-1a in two variants, over everything except the MAC itself. */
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
