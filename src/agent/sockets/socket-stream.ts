/** Opens the socket stream to the syscall broker of a remote mount namespace (`core/wire/sockets.ts`). */
import type { Duplex } from 'node:stream';
import { cleanText } from '../../core/text/clean-text.ts';
import type { Frame } from '../../core/wire/frame.ts';
import { encodeSocketRules } from '../../core/wire/sockets.ts';
import { trackLastLine } from '../../os/processes/child-exit.ts';
import { readLink, readText } from '../../os/read-files.ts';
import { createFrameLink, type FrameLink } from '../../os/streams/frame-link.ts';
import { type AwaitWrites, orderAfterWrites } from '../transport/write-barriers.ts';
import { spawnWithPipes } from '../transport/ssh.ts';
import { createOrderedSender } from './ordered-sender.ts';

/** An open stream. The remote mount ends with it, unless the node has reported an obstacle. */
export interface SocketStream extends Pick<FrameLink, 'send' | 'destroy'> {
  /** Resolves with why the node cannot forward sockets, if so. Rejects if the stream closes first. */
  readonly obstacle: Promise<string | undefined>;
  /** Resolves once what the broker has sent on a connection has arrived, or the stream has closed. */
  ping(id: number): Promise<void>;
  readonly closed: AbortSignal;
}

/**
 * The amount of queued data at which the stream is closed. Flow control keeps the queue far below
 * this, unless a node asks for data without reading it.
 */
const QUEUED_BYTES_MAX = 1024 * 1024 * 1024;
/** The most characters of a message that contains text from the node. */
export const MESSAGE_CHARACTERS_MAX = 1000;

/** How to open a socket stream. */
export interface SocketStreamOptions {
  /** A command that connects its stdin to `dshexec --sockets`. */
  readonly argv: readonly string[];
  /** What stays the node's (see `encodeSocketRules`). */
  readonly nodePatterns: readonly string[];
  /** Resolves when the node has been notified of all local changes to files so far. */
  flushInvalidations(): Promise<unknown>;
  readonly awaitWrites: AwaitWrites;
}

/** Opens the stream, without waiting for the node. */
export async function openSocketStream(
  { argv, nodePatterns, flushInvalidations, awaitWrites }: SocketStreamOptions,
  onFrame: (id: number, frame: Frame) => void,
): Promise<SocketStream> {
  // Node.js closes a child's stdin when the child exits, and does not read from it.
  const child = await spawnWithPipes(['/bin/sh', '-c', 'exec "$@" <&3', 'sh', ...argv], {}, 'pipe');
  const socket = child.stdio[3] as Duplex;
  const getLastErrorLine = trackLastLine(child.stderr);

  const closed = new AbortController();
  const pendingPings = new Map<number, () => void>();
  let failure: string | undefined;
  const deliver = orderAfterWrites(awaitWrites, (id, frame) => {
    if (frame.type === 'pong') pendingPings.get(id)?.();
    else if (!closed.signal.aborted) onFrame(id, frame);
  });
  const link = createFrameLink(socket, socket, {
    onFrame(id, frame) {
      if (frame.type === 'failed') failure = cleanText(frame.message, MESSAGE_CHARACTERS_MAX);
      const queuedBytes = socket.writableLength + countWaitingBytes();
      if (frame.type === 'failed' || queuedBytes > QUEUED_BYTES_MAX) link.destroy();
      else deliver(id, frame);
    },
    onClose() {
      closed.abort();
      for (const resolve of pendingPings.values()) resolve();
    },
  });

  async function ping(id: number): Promise<void> {
    link.send(id, { type: 'ping' });
    if (!closed.signal.aborted) await new Promise<void>((resolve) => pendingPings.set(id, resolve));
    pendingPings.delete(id);
  }

  link.send(0, { type: 'socket-rules', fields: encodeSocketRules(readNetworkId(), nodePatterns) });
  const obstacle = ping(0).then(() => {
    if (!closed.signal.aborted || failure !== undefined) return failure;
    throw new Error(`cannot forward sockets: ${getLastErrorLine() || 'the connection was lost'}`);
  });
  const { send, countWaitingBytes } = createOrderedSender(link, flushInvalidations);
  return { send, destroy: link.destroy, obstacle, ping, closed: closed.signal };
}

function readNetworkId(): string {
  return `${readText('/proc/sys/kernel/random/boot_id')}${readLink('/proc/self/ns/net')}`;
}
