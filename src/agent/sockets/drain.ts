/** Delivers what a command has sent before it exited, so that the next local command sees its effect. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ForwardedConnection } from './connection.ts';
import type { SocketStream } from './socket-stream.ts';

/**
 * The time without progress, plus a round trip, after which the local peer counts as not reading.
 */
const STALL_MS = 500;

/**
 * Resolves when a connection has closed or stalled. Its peer may not read until `dsh` has exited, so
 * a stalled connection finishes in the background, as it would in the kernel.
 *
 * @throws If the stream closes first.
 */
export async function drainConnection(
  id: number,
  connection: ForwardedConnection,
  stream: SocketStream,
): Promise<void> {
  const closed = connection.closed.then(() => true);
  connection.closeWhenDelivered();

  for (;;) {
    const bytesBefore = connection.countDeliveredBytes();
    const isClosed = await Promise.race([closed, awaitProgress(id, stream)]);
    const isStalled = connection.countDeliveredBytes() === bytesBefore;
    if (isClosed || isStalled) break;
  }

  if (stream.closed.aborted) {
    throw new Error('data that the command has sent to a socket may be lost');
  }
}

/** Gives the node time to send more. The pings keep an outage from counting as a stall. */
async function awaitProgress(id: number, stream: SocketStream): Promise<void> {
  await stream.ping(id);
  await sleep(STALL_MS, undefined, { ref: false });
  await stream.ping(id);
}
