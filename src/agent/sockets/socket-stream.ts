/** Opens the socket stream to the syscall broker of a remote mount namespace (`core/wire/sockets.ts`). */
import type { Duplex } from 'node:stream';
import { cleanText } from '../../core/text/clean-text.ts';
import type { Frame } from '../../core/wire/frame.ts';
import { encodeSocketRules } from '../../core/wire/sockets.ts';
import { readLink, readText } from '../../system/read-files.ts';
import { createFrameLink, type FrameLink } from '../transport/frame-link.ts';
import { spawnWithPipes, trackLastLine } from '../transport/ssh.ts';

/** An open stream. The remote mount ends with it, unless the node has reported an obstacle. */
export interface SocketStream extends Pick<FrameLink, 'send' | 'destroy'> {
  /** Resolves with why the node cannot forward sockets, if so. Rejects if the stream closes first. */
  readonly obstacle: Promise<string | undefined>;
  /** Resolves once everything that the broker has sent so far has arrived, or the stream has closed. */
  ping(): Promise<void>;
  readonly closed: AbortSignal;
}

/** Flow control keeps the queue far below this, unless a node asks for data without reading it. */
const QUEUED_BYTES_MAX = 1024 * 1024 * 1024;
/** The most characters of a message that contains text from the node. */
export const MESSAGE_CHARACTERS_MAX = 1000;

/**
 * Opens the stream.
 *
 * @param argv A command that connects its stdin to `dshexec --sockets`.
 * @param nodePatterns What stays the node's.
 */
export async function openSocketStream(
  argv: readonly string[],
  nodePatterns: readonly string[],
  onFrame: (id: number, frame: Frame) => void,
): Promise<SocketStream> {
  // Node.js closes a child's stdin when the child exits, and does not read from it.
  const child = await spawnWithPipes(['/bin/sh', '-c', 'exec "$@" <&3', 'sh', ...argv], {}, 'pipe');
  const socket = child.stdio[3] as Duplex;
  const getLastErrorLine = trackLastLine(child.stderr);
  const closed = new AbortController();
  const pendingPings: (() => void)[] = [];
  let failure: string | undefined;
  const link = createFrameLink(socket, socket, {
    onFrame(id, frame) {
      if (frame.type === 'failed') failure = cleanText(frame.message, MESSAGE_CHARACTERS_MAX);
      if (frame.type === 'failed' || socket.writableLength > QUEUED_BYTES_MAX) link.destroy();
      else if (frame.type === 'pong') pendingPings.shift()?.();
      else onFrame(id, frame);
    },
    onClose() {
      closed.abort();
      for (const resolve of pendingPings) resolve();
    },
  });

  async function ping(): Promise<void> {
    link.send(0, { type: 'ping' });
    if (!closed.signal.aborted) await new Promise<void>((resolve) => pendingPings.push(resolve));
  }

  link.send(0, { type: 'socket-rules', fields: encodeSocketRules(readNetworkId(), nodePatterns) });
  const obstacle = ping().then(() => {
    if (!closed.signal.aborted || failure !== undefined) return failure;
    throw new Error(`cannot forward sockets: ${getLastErrorLine() || 'the connection was lost'}`);
  });
  return { ...link, obstacle, ping, closed: closed.signal };
}

function readNetworkId(): string {
  return `${readText('/proc/sys/kernel/random/boot_id')}${readLink('/proc/self/ns/net')}`;
}
