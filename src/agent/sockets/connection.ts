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
  const sink = createSink(socket, send, ending.hasWriteFailed);
  const end = (): void => void socket.end();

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
      const isData = frame.type === 'data' || frame.type === 'fragment';
      if (isData && !sink.write(frame.bytes)) {
        reset();
      } else if (frame.type === 'credit') {
        source.addCredit(frame.bytes);
      } else if (frame.type === 'eof') {
        sink.finish(end);
      } else if (frame.type === 'reset') {
        // A peer that only writes would never take the remaining data.
        const readBytesMax = socket.bytesRead + STREAM_WINDOW_BYTES;
        socket
          .removeAllListeners('data')
          .on('data', () => socket.bytesRead > readBytesMax && reset())
          .resume();
        sink.finish(reset);
      }
    },
    countDeliveredBytes: sink.countDeliveredBytes,
    closeWhenDelivered: () =>
      socket.writableFinished ? reset() : void socket.once('finish', reset),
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

interface Sink {
  /** Returns false if the node has exceeded its credit, or has already finished. */
  write(bytes: Uint8Array): boolean;
  /** Calls `onDelivered` once the socket has accepted all data. */
  finish(onDelivered: () => void): void;
  countDeliveredBytes(): number;
}

/** Writes to the socket. Data that must wait is copied, so that tiny frames cost no more than their size. */
function createSink(socket: Socket, send: Send, hasFailed: () => boolean): Sink {
  let backlog: Buffer | undefined;
  let backlogBytes = 0;
  let receivedBytes = 0;
  let deliveredBytes = 0;
  let creditedBytes = 0;
  const finishers = new Set<() => void>();

  function writeNow(bytes: Uint8Array): void {
    socket.write(bytes, (error) => error ?? onWritten(bytes.length));
  }

  function onWritten(byteCount: number): void {
    deliveredBytes += byteCount;
    if (deliveredBytes - creditedBytes >= CREDIT_BATCH_BYTES && !hasFailed()) {
      send({ type: 'credit', stream: 0, bytes: deliveredBytes - creditedBytes });
      creditedBytes = deliveredBytes;
    }
    if (backlog) writeNow(backlog.subarray(0, backlogBytes));
    [backlog, backlogBytes] = [undefined, 0];
    if (deliveredBytes === receivedBytes) for (const finish of finishers) finish();
  }

  return {
    write(bytes) {
      receivedBytes += bytes.length;
      if (finishers.size > 0 || receivedBytes - creditedBytes > STREAM_WINDOW_BYTES) return false;
      if (backlog || socket.writableLength > 0) {
        (backlog ??= Buffer.allocUnsafe(STREAM_WINDOW_BYTES)).set(bytes, backlogBytes);
        backlogBytes += bytes.length;
      } else {
        writeNow(bytes);
      }
      return true;
    },
    finish(onDelivered) {
      finishers.add(onDelivered);
      if (deliveredBytes === receivedBytes) onDelivered();
    },
    countDeliveredBytes: () => deliveredBytes,
  };
}
