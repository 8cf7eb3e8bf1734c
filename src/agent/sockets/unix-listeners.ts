/**
 * Listens on the Unix sockets that remote commands create, so that local programs reach the remote
 * server instead of taking its socket for stale. The file server has already bound those sockets
 * (`native/fs/server/runtime/bound-sockets.h`), so the export policy has decided where they may be.
 */
import { once } from 'node:events';
import { closeSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { createServer, type Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import type { SocketRequest } from '../../core/wire/sockets.ts';
import { withMountLock } from '../../os/mounts/local-mounts.ts';
import type { BoundSocket } from './bound-socket.ts';
import { createSystemError, type RequestContext, socketOptions } from './request-context.ts';
import { readPeerUid } from '../../os/sockets/unix-sockets.ts';

/** The Unix sockets of one remote mount namespace. */
export interface UnixListeners {
  /** Keeps a socket until the node asks to listen on it. */
  add(socket: BoundSocket): void;
  /** Handles LISTEN. Rejects if the server must run without being forwarded. */
  listen(request: SocketRequest, context: RequestContext): Promise<void>;
  /** Closes the sockets on which a command, or else any command, has not listened. */
  release(commandId?: number): void;
}

const BOUND_SOCKETS_MAX = 256;
/** More turns of the event loop than it takes to read what the file server has written. */
const EVENT_TURNS_MAX = 256;

/** Creates an empty set of listeners. */
export function createUnixListeners(): UnixListeners {
  const unused = new Map<string, BoundSocket>();

  function close(socket: BoundSocket): void {
    unused.delete(socket.fileId);
    closeSync(socket.descriptor);
  }

  return {
    add(socket) {
      const previous = unused.get(socket.fileId);
      if (previous) close(previous);
      unused.set(socket.fileId, socket);
      // Datagram sockets never listen, and nothing reports that they have closed.
      if (unused.size > BOUND_SOCKETS_MAX) close(unused.values().next().value!);
    },
    async listen({ path, inode }, context) {
      const { dev, ino } = await withMountLock(path, () => stat(path, { bigint: true }));
      const fileId = `${dev}:${ino}`;
      // The socket was announced before this request, but on another connection.
      for (let turn = 0; turn < EVENT_TURNS_MAX && !unused.has(fileId); turn += 1) {
        await setImmediate();
      }

      const socket = unused.get(fileId);
      if (socket) {
        unused.delete(fileId);
        return listenOn(socket, context);
      }
      if (BigInt.asUintN(32, ino) === BigInt(inode)) {
        context.notify(
          `cannot forward the socket ${path}, so it looks stale to other nodes; give it a short name in /tmp, or see the agent's log`,
        );
      }
      throw createSystemError('EOPNOTSUPP');
    },
    release(commandId) {
      for (const socket of unused.values()) {
        if (commandId === undefined || socket.commandId === commandId) close(socket);
      }
    },
  };
}

async function listenOn({ descriptor }: BoundSocket, context: RequestContext): Promise<void> {
  const options = { ...socketOptions, pauseOnConnect: true };
  const server = createServer(options, (socket) => acceptIfOwner(socket, context));
  server.on('error', () => {}).listen({ fd: descriptor });
  await once(server, 'listening');
  if (context.signal.aborted) server.close();
  else context.signal.addEventListener('abort', () => server.close());
}

/**
 * Forwards a connection from this user or root, and closes any other. The remote server takes every
 * client for this user, as in PostgreSQL's peer authentication.
 */
function acceptIfOwner(socket: Socket, context: RequestContext): void {
  socket.on('error', () => {});
  const uid = readPeerUid(socket);
  if (uid === 0 || uid === process.getuid!()) context.accept(socket);
  else socket.destroy();
}
