/** Sends and receives frames over a socket, or over the two pipes of a process. */
import { readSync } from 'node:fs';
import type { Readable, Writable } from 'node:stream';
import { orUndefined } from '../../core/result.ts';
import { type Frame, STREAM_WINDOW_BYTES } from '../../core/wire/frame.ts';
import { createFrameSplitter, encodeFrameParts } from '../../core/wire/frame-codec.ts';
import { getDescriptor } from './descriptor.ts';

/** The sending side of a framed connection. */
export interface FrameLink {
  /**
   * Queues a frame. All frames queued in one event loop callback are sent in a single write.
   * The frame's bytes are not copied, so they must not change afterward.
   *
   * @param job The number that identifies a command on this connection, or 0 for a frame about the
   *   connection itself.
   */
  send(job: number, frame: Frame): void;
  /** Flushes the queue, then half-closes the connection. */
  end(): void;
  /** Closes the connection immediately. `onClose` is still called. */
  destroy(): void;
}

interface FrameLinkHandlers {
  /** Handles each received frame. */
  onFrame(job: number, frame: Frame): void;
  /**
   * Handles the end of the link. It is called once, when the connection closes or the peer violates
   * the protocol.
   */
  onClose(protocolError?: string): void;
}

/** Queued frames are concatenated into one buffer if their total size is below this. */
const COALESCE_BYTES_MAX = 8192;

/**
 * Creates a link that decodes frames from `input` and writes frames to `output`, which may be the
 * same stream.
 */
export function createFrameLink(
  input: Readable,
  output: Writable,
  handlers: FrameLinkHandlers,
): FrameLink {
  const splitter = createFrameSplitter(Buffer.concat);
  const queue = createWriteQueue(output);
  let isClosed = false;
  let isWriteClosed = false;

  function close(protocolError?: string): void {
    if (isClosed) return;
    isClosed = true;
    queue.clear();
    input.destroy();
    output.destroy();
    handlers.onClose(protocolError);
  }

  const onEnd = (): void => close();
  input.on('data', (chunk: Buffer) => {
    for (const { job, frame } of splitter.push(chunk, readBacklog(input, chunk))) {
      if (isClosed) return;
      handlers.onFrame(job, frame);
    }
    if (splitter.error !== undefined) close(`protocol error: ${splitter.error}`);
  });
  input.on('end', onEnd);
  input.on('close', onEnd);
  input.on('error', onEnd);
  output.on('error', () => {
    // With separate pipes, read on until EOF, because the peer may have sent more data.
    if ((output as unknown) === input) close();
    else isWriteClosed = true;
  });

  return {
    send(job, frame) {
      if (isClosed || isWriteClosed) return;
      queue.add(encodeFrameParts(job, frame));
    },
    end() {
      if (isClosed || isWriteClosed) return;
      isWriteClosed = true;
      queue.flush();
      output.end();
    },
    destroy: onEnd,
  };
}

/** Collects the chunks of one event loop callback, and writes them together. */
interface WriteQueue {
  add(chunks: readonly Uint8Array[]): void;
  /** Writes the queued chunks now. */
  flush(): void;
  /** Discards the queued chunks. */
  clear(): void;
}

function createWriteQueue(output: Writable): WriteQueue {
  let queue: Uint8Array[] = [];
  let queuedBytes = 0;

  function add(chunks: readonly Uint8Array[]): void {
    if (queue.length === 0) process.nextTick(flush);
    for (const chunk of chunks) {
      queue.push(chunk);
      queuedBytes += chunk.byteLength;
    }
  }

  function flush(): void {
    if (queue.length === 0) return;
    // For small frames, one copy is faster than one write per frame.
    const chunks = queuedBytes < COALESCE_BYTES_MAX ? [Buffer.concat(queue)] : queue;
    clear();
    output.cork();
    for (const chunk of chunks) output.write(chunk);
    output.uncork();
  }

  function clear(): void {
    queue = [];
    queuedBytes = 0;
  }

  return { add, flush, clear };
}

/** The most that Node.js reads at once. Each read costs more than copying its bytes. */
const NODE_READ_BYTES = 65_536;
const backlog = Buffer.allocUnsafeSlow(STREAM_WINDOW_BYTES);

/** Reads what else a socket holds after a full chunk. The next call overwrites the result. */
function readBacklog(input: Readable, chunk: Buffer): Buffer | undefined {
  // Any bytes that the stream has buffered come first.
  if (chunk.length < NODE_READ_BYTES || input.readableLength > 0) return undefined;
  return orUndefined(() => backlog.subarray(0, readSync(getDescriptor(input), backlog)));
}
