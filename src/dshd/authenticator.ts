/** Authenticates packets with the cluster's keys; `core/wire/packet.ts` says which bytes count. */
import {
  createHmac,
  createSecretKey,
  hkdfSync,
  type KeyObject,
  timingSafeEqual,
} from 'node:crypto';
import { type Authenticator, MAC_BYTES, packetOffsets, withoutKey } from '../core/wire/packet.ts';
import { writeU32 } from '../core/wire/bytes.ts';
import type { Key } from './key-file.ts';

/** The first key authenticates outgoing packets. Without a key, packets are not authenticated. */
export function createAuthenticator(keys: readonly Key[], clusterName: string): Authenticator {
  const derived = new Map(keys.map(({ id, secret }) => [id, deriveKey(secret, clusterName)]));
  const [first] = derived;
  if (!first) return withoutKey;
  const [sealingId, sealingKey] = first;
  return {
    seal(packet, receiver) {
      packet[packetOffsets.keyId] = sealingId;
      packet.set(computeMac(sealingKey, packet, receiver), packetOffsets.mac);
    },
    open(packet, receiver) {
      const key = derived.get(packet[packetOffsets.keyId]!);
      if (!key) return 'unknown-key';
      const stated = packet.subarray(packetOffsets.mac, packetOffsets.mac + MAC_BYTES);
      return timingSafeEqual(stated, computeMac(key, packet, receiver)) ? undefined : 'forged';
    },
  };
}

function deriveKey(secret: Uint8Array, clusterName: string): KeyObject {
  return createSecretKey(new Uint8Array(hkdfSync('sha256', secret, '', `dsh2|${clusterName}`, 32)));
}

/** Computes the truncated HMAC-SHA256 of the receiver's ID and the packet without its MAC field. */
function computeMac(key: KeyObject, packet: Uint8Array, receiver: number): Uint8Array {
  const receiverId = new Uint8Array(4);
  writeU32(receiverId, 0, receiver);
  return createHmac('sha256', key)
    .update(receiverId)
    .update(packet.subarray(0, packetOffsets.mac))
    .update(packet.subarray(packetOffsets.mac + MAC_BYTES))
    .digest()
    .subarray(0, MAC_BYTES);
}
