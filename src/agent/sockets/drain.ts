/** Delivers what a command has sent before it exited, so that the next local command sees its effect. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection } from './connection.ts';
import type { SocketStream } from './socket-stream.ts';

/** Without progress for this long and a round trip, the local peers are not reading. */
const STALL_MS = 500;

/**
 * Resolves when the connections have closed, or have stalled. A peer may not read until `dsh` has
 * exited, so stalled connections finish in the background, as they would in the kernel.
 *
 * @throws If the stream closes first.
 */
export async function drainConnections(
  connections: readonly Connection[],
  stream: SocketStream,
): Promise<void> {
  if (connections.length === 0) return;
  for (const connection of connections) connection.closeWhenDelivered();
  const closed = Promise.all(connections.map((each) => each.closed));
  const countBytes = () => connections.reduce((sum, each) => sum + each.countDeliveredBytes(), 0);
  for (let lastBytes = -1; lastBytes !== countBytes(); ) {
    lastBytes = countBytes();
    // The pings keep an outage from counting as a stall.
    const pause = stream
      .ping()
      .then(() => sleep(STALL_MS, undefined, { ref: false }))
      .then(stream.ping);
    if (await Promise.race([closed, pause])) break;
  }
  if (stream.closed.aborted)
    throw new Error('data that the command has sent to a socket may be lost');
}
