/** Frames over a pair of byte streams: a socket, or the two pipes of an ssh. */
import type { Readable, Writable } from 'node:stream';
import type { Frame } from '../../core/wire/frame.ts';
import { createFrameSplitter, encodeFrame } from '../../core/wire/frame-codec.ts';

export interface FrameLink {
  /** Queues a frame; all frames of one turn of the event loop leave in one write. */
  send(job: number, frame: Frame): void;
  /** Sends what is queued, then closes our direction. */
  end(): void;
  /** Drops the link at once. `onClose` is called, as after any other end. */
  destroy(): void;
}

interface FrameLinkHandlers {
  /** The frame's bytes are valid during the call only, so copy what you keep. */
  onFrame(job: number, frame: Frame): void;
  /** Called once: the other side closed, broke the protocol (`reason` says how), or is gone. */
  onClose(reason: string): void;
}

const COPIED_BYTES_MAX = 8192;

export function createFrameLink(
  input: Readable,
  output: Writable,
  handlers: FrameLinkHandlers,
): FrameLink {
  const splitter = createFrameSplitter();
  let queue: Uint8Array[] = [];
  let queuedBytes = 0;
  let isClosed = false;
  let isEnding = false;

  function flush(): void {
    if (isClosed || queue.length === 0) return;
    // For small frames one copy is faster than one write each.
    const pieces = queuedBytes < COPIED_BYTES_MAX ? [Buffer.concat(queue)] : queue;
    queue = [];
    queuedBytes = 0;
    output.cork();
    for (const piece of pieces) output.write(piece);
    output.uncork();
  }

  function close(reason: string): void {
    if (isClosed) return;
    isClosed = true;
    input.destroy();
    output.destroy();
    handlers.onClose(reason);
  }

  function onEnd(): void {
    close('closed by the other side');
  }

  input.on('data', (piece: Buffer) => {
    for (const { job, frame } of splitter.push(piece)) {
      if (isClosed) return;
      handlers.onFrame(job, frame);
    }
    if (splitter.error !== undefined) close(`protocol error: ${splitter.error}`);
  });
  input.on('end', onEnd);
  input.on('close', onEnd);
  input.on('error', (error) => close(error.message));
  output.on('error', (error) => {
    // The other side may have sent more before it closed, so read its data to the end.
    if ((output as unknown) === input) close(error.message);
    else isEnding = true;
  });

  return {
    send(job, frame) {
      if (isClosed || isEnding) return;
      if (queue.length === 0) process.nextTick(flush);
      const bytes = encodeFrame(job, frame);
      queue.push(bytes);
      queuedBytes += bytes.byteLength;
    },
    end() {
      if (isClosed || isEnding) return;
      isEnding = true;
      flush();
      output.end();
    },
    destroy: () => close('closed by this side'),
  };
}
