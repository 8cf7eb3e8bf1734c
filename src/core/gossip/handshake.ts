/**
 * Creates and verifies the packets of a handshake (`../wire/handshake.ts`).
 *
 * An address does not identify a node, so each step is authenticated for one receiver. No other
 * daemon that has the address responds, whether it belongs to this cluster or to another one.
 */
import { ANY_NODE, encodeHandshake, type Handshake } from '../wire/handshake.ts';
import type { Authenticator } from '../wire/packet.ts';

/** The local daemon's side of a handshake, at one moment. */
export interface HandshakeContext {
  /** The local node's ID. */
  readonly self: number;
  readonly authenticator: Authenticator;
  /** The random number that identifies this run of the daemon (`Nonce.runId`). */
  readonly runId: number;
  /** The time since the daemon started, on a monotonic clock. */
  readonly nowMs: number;
}

/** The longest that a response may take. A later one is treated as a replay. */
const RESPONSE_MS_MAX = 10_000;

/** Returns step 0 of a handshake with the node whose ID is `to`. */
export function startHandshake(
  context: HandshakeContext,
  to: number,
  description = '',
): Uint8Array {
  return seal(context, to, { step: 0, echoedNonce: { runId: 0, uptimeMs: 0 }, description });
}

/** Returns the step that follows a received one, which must not be the last. */
export function continueHandshake(
  context: HandshakeContext,
  { sender, step, nonce }: Handshake,
  description = '',
): Uint8Array {
  return seal(context, sender, { step: step + 1, echoedNonce: nonce, description });
}

/**
 * Returns whether another daemon with the cluster key wrote a handshake for the local node. Steps
 * 1 and 2 must also be recent, whereas step 0 may be a replay.
 *
 * @param bytes The datagram from which the handshake was decoded.
 */
export function isValidHandshake(
  { self, authenticator, runId, nowMs }: HandshakeContext,
  { step, nonce, echoedNonce, description }: Handshake,
  bytes: Uint8Array,
): boolean {
  const isRecent = echoedNonce.runId === runId && nowMs - echoedNonce.uptimeMs <= RESPONSE_MS_MAX;
  if (nonce.runId === runId || (step > 0 && !isRecent)) return false;
  const isAnnouncement = step === 0 && description !== '';
  return authenticator.open(bytes, isAnnouncement ? ANY_NODE : self) === undefined;
}

function seal(
  { self, authenticator, runId, nowMs }: HandshakeContext,
  to: number,
  body: Omit<Handshake, 'sender' | 'nonce'>,
): Uint8Array {
  const nonce = { runId, uptimeMs: Math.floor(nowMs) };
  const bytes = encodeHandshake({ sender: self, nonce, ...body });
  authenticator.seal(bytes, to);
  return bytes;
}
