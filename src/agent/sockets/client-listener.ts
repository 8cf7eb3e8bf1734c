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
import { encodeFrame } from '../../core/wire/frame-codec.ts';
import { CLIENT_JOB } from '../../core/wire/frame.ts';
import { tryLoadAddon } from './addon.ts';
import type { Addon } from '../../os/addon.ts';
import { getDescriptor } from '../../os/streams/descriptor.ts';

const MSG_PEEK = 2;
/**
 * The interval between retries, because no signal follows once a congested client has room again,
 * or the agent has descriptors again.
 */
const RETRY_MS = 1000;
const LISTENER_FRAME = encodeFrame(CLIENT_JOB, { type: 'listener' });

/** A listening socket that the agent holds as an unread message. */
interface ParkedListener {
  readonly addon: Addon;
  /** The end of the socket pair at which the message waits. */
  readonly receiver: number;
}

const acceptors = new Set<() => void>();
// The handler stays, because a late SIGIO would otherwise kill the agent.
process.on('SIGIO', () => acceptors.forEach((accept) => accept()));

/**
 * Moves the socket of a listening server to a client, if that is still connected. The server keeps
 * emitting `connection`. Returns the function that stops listening.
 */
export function moveToClient(server: Server, client: Socket | undefined): () => void {
  const parked = parkListener(server);
  if (!parked) return () => server.close();

  let isSent = false;
  const serve = (): void => {
    if (!isSent) isSent = sendListener(parked, client);
    acceptConnections(parked, server);
  };
  const timer = setInterval(serve, RETRY_MS);
  acceptors.add(serve);
  serve();

  return () => {
    clearInterval(timer);
    acceptors.delete(serve);
    withListener(parked, parked.addon.shutDown);
    closeSync(parked.receiver);
  };
}

/** Takes the server's socket. If that fails, it returns undefined, and the server keeps listening. */
function parkListener(server: Server): ParkedListener | undefined {
  const addon = tryLoadAddon();
  const pair = addon?.createSocketPair();
  if (!addon || !pair) return undefined;

  const [receiver, sender] = pair;
  const result = addon.sendDescriptor(sender, LISTENER_FRAME, getDescriptor(server));
  if (result === undefined) {
    pair.forEach(closeSync);
    return undefined;
  }
  server.close();
  closeSync(sender);
  return { addon, receiver };
}

/** Sends the listener to the client. Returns false if the client cannot take the listener now. */
function sendListener(parked: ParkedListener, client: Socket | undefined): boolean {
  // The frame bypasses the stream, so it must not land inside one that is partly written.
  if (!client?.writable || client.writableLength > 0) return false;
  const result = withListener(parked, (listener) =>
    parked.addon.sendDescriptor(getDescriptor(client), LISTENER_FRAME, listener),
  );
  return result !== undefined;
}

function acceptConnections(parked: ParkedListener, server: Server): void {
  for (;;) {
    const fd = withListener(parked, parked.addon.accept);
    if (fd === undefined) return;
    server.emit('connection', new Socket({ fd, allowHalfOpen: true }).setNoDelay());
  }
}

/** Calls `use` with a temporary descriptor of the listener. Returns undefined if none is available. */
function withListener<T>(
  { addon, receiver }: ParkedListener,
  use: (listener: number) => T,
): T | undefined {
  const [listener] = addon.receiveDescriptor(receiver, Buffer.alloc(1), MSG_PEEK) ?? [];
  if (listener === undefined) return undefined;
  const result = use(listener);
  closeSync(listener);
  return result;
}
