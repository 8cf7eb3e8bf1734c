/** Relays one forwarded connection between a local socket and the socket stream. */
import type { Socket } from 'node:net';
import { DATA_BYTES_MAX, type Frame, STREAM_WINDOW_BYTES } from '../../core/wire/frame.ts';
import { watchEnding } from './socket-ending.ts';

/** An established connection. */
export interface ForwardedConnection {
  /** Handles DATA, CREDIT, EOF or RESET from the node. */
  handleFrame(frame: Frame): void;
  /** Returns how many of the node's bytes the local socket has accepted. */
  countDeliveredBytes(): number;
  /** Closes the connection once everything that the node sends has been delivered. */
  closeWhenDelivered(): void;
  /** Closes the connection now. Unless all data has been delivered, a TCP peer gets a reset. */
  reset(): void;
  readonly closed: Promise<void>;
}

type Send = (frame: Frame) => void;

const CREDIT_BATCH_BYTES = STREAM_WINDOW_BYTES / 4;

/** Starts relaying, and takes ownership of the socket. */
export function relayConnection(socket: Socket, send: Send): ForwardedConnection {
  const isTcp = socket.localPort !== undefined;
  const ending = watchEnding(socket, () => send({ type: 'eof', stream: 0 }));
  const source = createSource(socket, send);
  const sink = new Sink(socket, send, ending.hasWriteFailed);
  const end = () => socket.end();

  function reset(): void {
    if (isTcp && !socket.writableEnded && !socket.destroyed) socket.resetAndDestroy();
    else socket.destroy();
  }

  socket.on('error', () => {});
  const closed = new Promise<void>((resolve) => {
    socket.once('close', () => {
      if (!ending.isClean()) send({ type: 'reset' });
      resolve();
    });
  });

  return {
    handleFrame(frame) {
      if (frame.type === 'data' || frame.type === 'fragment') {
        const isAccepted = sink.write(frame.bytes);
        if (!isAccepted) reset();
      } else if (frame.type === 'credit') {
        source.addCredit(frame.bytes);
      } else if (frame.type === 'eof') {
        sink.finish(end);
      } else if (frame.type === 'reset') {
        // A peer that only writes would never take the remaining data.
        discardInput(socket, reset);
        sink.finish(reset);
      }
    },
    countDeliveredBytes: () => sink.deliveredBytes,
    closeWhenDelivered() {
      if (socket.writableFinished) reset();
      else socket.once('finish', reset);
    },
    reset,
    closed,
  };
}

/** Sends what the socket receives. A paused socket stops reading, which slows down its peer. */
function createSource(socket: Socket, send: Send): { addCredit(bytes: number): void } {
  let creditBytes = STREAM_WINDOW_BYTES;
  socket.on('data', (chunk: Buffer) => {
    for (let at = 0; at < chunk.length; at += DATA_BYTES_MAX) {
      send({ type: 'data', stream: 0, bytes: chunk.subarray(at, at + DATA_BYTES_MAX) });
    }
    creditBytes -= chunk.length;
    if (creditBytes < DATA_BYTES_MAX) socket.pause();
  });
  socket.resume();
  return {
    addCredit(bytes) {
      creditBytes = Math.min(creditBytes + bytes, STREAM_WINDOW_BYTES);
      if (creditBytes >= DATA_BYTES_MAX) socket.resume();
    },
  };
}

/** Discards what the socket receives from now on, and calls `onExcess` if that exceeds a window. */
function discardInput(socket: Socket, onExcess: () => void): void {
  const readBytesMax = socket.bytesRead + STREAM_WINDOW_BYTES;
  socket.removeAllListeners('data');
  socket.on('data', () => {
    if (socket.bytesRead > readBytesMax) onExcess();
  });
  socket.resume();
}

/** Writes to the socket. Data that must wait is copied, so that tiny frames cost no more than their size. */
class Sink {
  readonly #socket: Socket;
  readonly #send: Send;
  readonly #hasFailed: () => boolean;
  readonly #finishers = new Set<() => void>();
  #backlog: { readonly buffer: Buffer; length: number } | undefined;
  #receivedBytes = 0;
  #deliveredBytes = 0;
  #creditedBytes = 0;

  constructor(socket: Socket, send: Send, hasFailed: () => boolean) {
    this.#socket = socket;
    this.#send = send;
    this.#hasFailed = hasFailed;
  }

  get deliveredBytes(): number {
    return this.#deliveredBytes;
  }

  /**
   * Writes the node's bytes to the socket. Returns false if the node has exceeded its credit, or
   * has already finished.
   */
  write(bytes: Uint8Array): boolean {
    this.#receivedBytes += bytes.length;
    const exceedsCredit = this.#receivedBytes - this.#creditedBytes > STREAM_WINDOW_BYTES;
    if (exceedsCredit || this.#finishers.size > 0) return false;

    if (this.#backlog || this.#socket.writableLength > 0) {
      this.#backlog ??= { buffer: Buffer.allocUnsafe(STREAM_WINDOW_BYTES), length: 0 };
      this.#backlog.buffer.set(bytes, this.#backlog.length);
      this.#backlog.length += bytes.length;
    } else {
      this.#writeNow(bytes);
    }
    return true;
  }

  /** Calls `onDelivered` once the socket has accepted all data. */
  finish(onDelivered: () => void): void {
    this.#finishers.add(onDelivered);
    if (this.#deliveredBytes === this.#receivedBytes) onDelivered();
  }

  #writeNow(bytes: Uint8Array): void {
    this.#socket.write(bytes, (error) => {
      if (!error) this.#onWritten(bytes.length);
    });
  }

  #onWritten(byteCount: number): void {
    this.#deliveredBytes += byteCount;
    const uncreditedBytes = this.#deliveredBytes - this.#creditedBytes;
    if (uncreditedBytes >= CREDIT_BATCH_BYTES && !this.#hasFailed()) {
      this.#send({ type: 'credit', stream: 0, bytes: uncreditedBytes });
      this.#creditedBytes = this.#deliveredBytes;
    }

    if (this.#backlog) {
      this.#writeNow(this.#backlog.buffer.subarray(0, this.#backlog.length));
      this.#backlog = undefined;
    }
    if (this.#deliveredBytes === this.#receivedBytes) {
      for (const finish of this.#finishers) finish();
    }
  }
}
