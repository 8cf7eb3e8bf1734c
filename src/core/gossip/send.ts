/** Builds outgoing packets. */
import type { Context } from '../state/daemon-state.ts';
import type { PacketBody } from '../wire/packet.ts';
import { encodePacket } from '../wire/packet-codec.ts';
import { createTimestamps } from '../state/round-trips.ts';

/**
 * Adds the header to a packet body, authenticates the packet, and appends it to `effects`, the I/O
 * that dshd will perform. `to` is the recipient's node ID.
 */
export function sendPacket({ state, nowMs, effects }: Context, to: number, body: PacketBody): void {
  // The counter follows the clock, so that a recipient that has just started can recognize old
  // packets (`../state/replay-protection.ts`).
  const elapsedMs = Math.floor(nowMs - state.startedMs);
  state.packetCounter = Math.max(state.packetCounter + 1, elapsedMs);
  const { timestamp, echo } = createTimestamps(state.roundTrips, to, nowMs);
  const bytes = encodePacket({
    sender: state.cluster.self.id,
    epoch: state.epoch,
    counter: state.packetCounter,
    timestamp,
    echo,
    body,
  });
  state.authenticator.seal(bytes, to);
  state.counters.packetsSent += 1;
  state.counters.bytesSent += bytes.byteLength;
  effects.push({ type: 'send', to, bytes });
}

/** Returns a random 32-bit number that identifies a request and its reply. */
export function createNonce(random: () => number): number {
  return Math.floor(random() * 2 ** 32);
}
