/**
 * Makes a command's client the owner of a forwarded port, as `ss`, `lsof` and `fuser` report it, so
 * that killing the owner stops that command alone.
 *
 * The agent still accepts the connections, because a daemon's port outlives the client. It keeps its
 * reference to the listener as an unread message in a socket pair, which no process has open, and
 * peeks at that message when SIGIO announces a connection.
 */
import { closeSync } from 'node:fs';
import { type Server, Socket } from 'node:net';
import { getDescriptor } from '../../os/streams/frame-link.ts';
import { encodeFrame } from '../../core/wire/frame-codec.ts';
import { CLIENT_JOB } from '../../core/wire/frame.ts';
import { loadAddon } from './addon.ts';

const MSG_PEEK = 2;
/** No signal follows once a congested client has room again, or the agent has descriptors again. */
const RETRY_MS = 1000;
const LISTENER_FRAME = encodeFrame(CLIENT_JOB, { type: 'listener' });

const acceptors = new Set<() => void>();
// The handler stays, because a late SIGIO would otherwise kill the agent.
process.on('SIGIO', () => acceptors.forEach((accept) => accept()));

/**
 * Moves the socket of a listening server to a client, if that is still connected. The server keeps
 * emitting `connection`. Returns the function that stops listening.
 */
export function moveToClient(server: Server, client: Socket | undefined): () => void {
  const addon = loadAddon();
  const pair = addon?.createSocketPair();
  if (!pair || !addon?.sendDescriptor(pair[1], LISTENER_FRAME, getDescriptor(server))) {
    pair?.forEach(closeSync);
    return () => server.close();
  }
  server.close();
  closeSync(pair[1]);

  const withListener = <T>(use: (listener: number) => T): T | undefined => {
    const [listener] = addon.receiveDescriptor(pair[0], Buffer.alloc(1), MSG_PEEK) ?? [];
    if (listener === undefined) return undefined;
    const result = use(listener);
    closeSync(listener);
    return result;
  };
  const send = (fd: number) => addon.sendDescriptor(getDescriptor(client!), LISTENER_FRAME, fd);
  let isSent = false;
  const serve = (): void => {
    // The frame bypasses the stream, so it must not land inside one that is partly written.
    if (client?.writable && client.writableLength === 0) {
      isSent ||= withListener(send) !== undefined;
    }
    for (let fd; (fd = withListener(addon.accept)) !== undefined; ) {
      server.emit('connection', new Socket({ fd, allowHalfOpen: true }).setNoDelay());
    }
  };

  const timer = setInterval(serve, RETRY_MS);
  acceptors.add(serve);
  serve();
  return () => {
    clearInterval(timer);
    acceptors.delete(serve);
    withListener(addon.shutDown);
    closeSync(pair[0]);
  };
}
