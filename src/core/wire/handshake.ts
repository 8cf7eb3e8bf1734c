/**
 * The HANDSHAKE packet. Three of them prove to two daemons that UDP works between them in both
 * directions: after step 1 the initiator knows, and after step 2 its peer does too.
 *
 * The header and the MAC are those of `packet.ts`, except that `epoch` and `counter` hold the
 * sender's `Nonce`, and that `timestamp` and `echo` are 0. The body, with sizes in bytes:
 *
 *     step          1  0, 1 or 2
 *     echoed nonce 12  the nonce of the previous step; zeros in step 0
 *     description      the rest, in UTF-8
 *
 * The description is empty in a test of a route. In discovery (`../gossip/discovery.ts`), it is the
 * sender's line of a cluster file, and step 0 is an _announcement_: a broadcast whose MAC is for
 * the receiver ANY_NODE.
 */
import { readU32, readU48, writeU48 } from './bytes.ts';
import { PACKET_HEADER_BYTES, packetOffsets, packetTypes } from './packet.ts';
import { allocatePacket, checkPacketHeader } from './packet-codec.ts';

/** A decoded HANDSHAKE packet. */
export interface Handshake {
  readonly sender: number;
  readonly step: number;
  readonly nonce: Nonce;
  readonly echoedNonce: Nonce;
  readonly description: string;
}

/** A value whose creator can tell its age without storing it, and without a wall clock. */
export interface Nonce {
  /** A random 48-bit number that the daemon chose when it started. */
  readonly runId: number;
  /** Whole milliseconds since the daemon started. */
  readonly uptimeMs: number;
}

/** The step that gets no response. */
export const LAST_STEP = 2;
/** The receiver of an announcement. No node has this ID. */
export const ANY_NODE = 0;

const STEP_OFFSET = PACKET_HEADER_BYTES;
const ECHOED_NONCE_OFFSET = STEP_OFFSET + 1;
const DESCRIPTION_OFFSET = ECHOED_NONCE_OFFSET + 12;

/** Encodes a handshake with a zero key ID and MAC, which an `Authenticator` then fills in. */
export function encodeHandshake(handshake: Handshake): Uint8Array {
  const description = new TextEncoder().encode(handshake.description);
  const bodyBytes = DESCRIPTION_OFFSET - PACKET_HEADER_BYTES + description.byteLength;
  const bytes = allocatePacket(packetTypes.handshake, handshake.sender, bodyBytes);
  writeNonce(bytes, packetOffsets.epoch, handshake.nonce);
  bytes[STEP_OFFSET] = handshake.step;
  writeNonce(bytes, ECHOED_NONCE_OFFSET, handshake.echoedNonce);
  bytes.set(description, DESCRIPTION_OFFSET);
  return bytes;
}

/** Decodes a datagram, without verifying its MAC. Returns undefined unless it is a HANDSHAKE. */
export function decodeHandshake(bytes: Uint8Array): Handshake | undefined {
  if (bytes[packetOffsets.type] !== packetTypes.handshake || checkPacketHeader(bytes)) {
    return undefined;
  }
  if (bytes.byteLength < DESCRIPTION_OFFSET || bytes[STEP_OFFSET]! > LAST_STEP) return undefined;
  return {
    sender: readU32(bytes, packetOffsets.sender),
    step: bytes[STEP_OFFSET]!,
    nonce: readNonce(bytes, packetOffsets.epoch),
    echoedNonce: readNonce(bytes, ECHOED_NONCE_OFFSET),
    description: new TextDecoder().decode(bytes.subarray(DESCRIPTION_OFFSET)),
  };
}

function writeNonce(bytes: Uint8Array, at: number, { runId, uptimeMs }: Nonce): void {
  writeU48(bytes, at, runId);
  writeU48(bytes, at + 6, uptimeMs);
}

function readNonce(bytes: Uint8Array, at: number): Nonce {
  return { runId: readU48(bytes, at), uptimeMs: readU48(bytes, at + 6) };
}
