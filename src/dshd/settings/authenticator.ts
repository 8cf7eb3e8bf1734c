/** Authenticates gossip packets with the cluster keys, using HMAC-SHA256 (RFC 2104). */
import {
  createHmac,
  createSecretKey,
  hkdfSync,
  type KeyObject,
  timingSafeEqual,
} from 'node:crypto';
import {
  type Authenticator,
  MAC_BYTES,
  packetOffsets,
  nullAuthenticator,
} from '../../core/wire/packet.ts';
import { writeU32 } from '../../core/wire/bytes.ts';
import type { Key } from './key-file.ts';

const MAC_KEY_BYTES = 32;

/**
 * Creates an authenticator that signs with the first key and accepts packets signed with any key.
 * If `keys` is empty, packets are not authenticated.
 */
export function createAuthenticator(keys: readonly Key[], clusterName: string): Authenticator {
  const macKeysById = new Map(keys.map(({ id, secret }) => [id, deriveKey(secret, clusterName)]));
  const [first] = macKeysById;
  if (!first) return nullAuthenticator;
  const [signingKeyId, signingKey] = first;
  return {
    seal(packet, receiver) {
      packet[packetOffsets.keyId] = signingKeyId;
      packet.set(computeMac(signingKey, packet, receiver), packetOffsets.mac);
    },
    open(packet, receiver) {
      const key = macKeysById.get(packet[packetOffsets.keyId]!);
      if (!key) return 'unknown-key';
      const receivedMac = packet.subarray(packetOffsets.mac, packetOffsets.mac + MAC_BYTES);
      return timingSafeEqual(receivedMac, computeMac(key, packet, receiver)) ? undefined : 'forged';
    },
  };
}

/** Derives the MAC key from the secret and the cluster name with HKDF (RFC 5869). */
function deriveKey(secret: Uint8Array, clusterName: string): KeyObject {
  const key = hkdfSync('sha256', secret, '', `dsh2|${clusterName}`, MAC_KEY_BYTES);
  return createSecretKey(new Uint8Array(key));
}

/**
 * Computes the truncated HMAC-SHA256 over the receiver's node ID, followed by all of the packet
 * except its MAC field.
 */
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
