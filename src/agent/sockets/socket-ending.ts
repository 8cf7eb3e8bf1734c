/**
 * Reports the end of a connection as the kernel does. Node.js differs in two ways, each of which would
 * make a relay truncate data without an error:
 *
 * - A failed write destroys the socket, along with the response that the peer has already sent.
 * - If a reset arrives together with data, libuv reports end of file without reading the error.
 */
import { readSync } from 'node:fs';
import type { Socket } from 'node:net';
import { orUndefined } from '../../core/result.ts';
import { getErrorCode } from './request-context.ts';
import { getDescriptor } from '../../os/streams/descriptor.ts';

/** How a connection is ending. */
export interface SocketEnding {
  /** Returns whether writes are being discarded, because the peer has stopped reading. */
  hasWriteFailed(): boolean;
  /** Returns whether both directions have ended without an error. */
  isClean(): boolean;
}

/** Calls `onEof` at a real end of file. After any error, destroys the socket once it has been read. */
export function watchEnding(socket: Socket, onEof: () => void): SocketEnding {
  const write = socket['_write'].bind(socket);
  let writeError: string | undefined;
  let hasEof = false;

  socket['_write'] = (chunk, encoding, callback) =>
    write(chunk, encoding, (error) => {
      if (error) writeError ??= getErrorCode(error);
      if (error && hasEof) socket.destroy();
      callback();
    });

  socket.once('end', () => {
    // The kernel reports a reset only once, and a write may have got it.
    hasEof = writeError !== 'ECONNRESET' && isAtEof(socket);
    if (hasEof) onEof();
    if (!hasEof || writeError) socket.destroy();
  });

  return {
    hasWriteFailed: () => writeError !== undefined,
    isClean: () => hasEof && socket.writableFinished && !writeError,
  };
}

function isAtEof(socket: Socket): boolean {
  return orUndefined(() => readSync(getDescriptor(socket), Buffer.alloc(1))) === 0;
}
