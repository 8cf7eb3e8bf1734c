/**
 * Serves the control protocol (`core/wire/control.ts`) to local clients over Unix sockets.
 *
 * Requests that are restricted to root and the daemon's own user use a second socket, which no
 * other user can open.
 */
import { once } from 'node:events';
import { chmodSync, existsSync, lstatSync, mkdirSync, unlinkSync } from 'node:fs';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { dirname } from 'node:path';
import {
  ADMIN_SUFFIX,
  isAdministratorRequest,
  CONTROL_REQUEST_BYTES_MAX,
  type ControlReply,
} from '../core/wire/control.ts';
import { type ControlRequest, decodeControlRequest } from '../core/wire/control-request.ts';
import { createLineSplitter } from '../os/streams/line-splitter.ts';
import { checkSocketPath } from '../os/sockets/socket-path.ts';
import { bindError, explainErrors } from './log.ts';
import { createUserVerifier } from './peer-user.ts';
import type { DaemonInfo } from '../core/wire/control-report.ts';

/**
 * The most response data that may wait for a client to read it. Above this limit, the daemon stops
 * handling that client's requests.
 */
const BACKLOG_BYTES_MAX = 1024 * 1024;
const CLIENTS_MAX = 4096;
const ADMIN_ONLY = `allowed only on the administrator's socket, whose name ends with ${ADMIN_SUFFIX}`;
/**
 * How long one client may occupy the event loop. The time is short, because a peer that asks this
 * daemon for a fresh load report waits only 20 ms.
 */
const TIME_SLICE_MS = 2;

interface ControlSocketHandlers {
  onOpen(client: number): void;
  onRequest(client: number, request: ControlRequest): void;
  onClose(client: number): void;
  /**
   * Handles the `about` request. The daemon's state machine (`core/daemon/daemon.ts`) cannot handle this
   * request, because the state machine does not know how the daemon was configured.
   */
  describe(): DaemonInfo;
}

/** The daemon's public and administrator sockets, with their connected clients. */
export interface ControlSocket {
  reply(client: number, reply: ControlReply): void;
  close(): void;
}

/** The mode of a socket to which every user may connect. */
export const PUBLIC_SOCKET_MODE = 0o666;
const PRIVATE_SOCKET_MODE = 0o600;

/**
 * Listens on the public socket at `path` and on the administrator's socket. Client IDs start at 1.
 *
 * @throws If either socket cannot be bound.
 */
export async function openControlSocket(
  path: string,
  handlers: ControlSocketHandlers,
): Promise<ControlSocket> {
  const adminPath = `${path}${ADMIN_SUFFIX}`;
  const checked = checkSocketPath(adminPath);
  if (!checked.ok) throw new Error(`${checked.reason}: choose another with --socket`);
  const clients = new Map<number, Connection>();
  let lastClientId = 0;
  const accept = (isAdmin: boolean) => (socket: Socket) => {
    lastClientId += 1;
    const client = lastClientId;
    socket.on('close', () => clients.delete(client));
    clients.set(client, serveConnection(socket, { client, isAdmin, path, handlers }));
  };
  // Every local user may request a placement; ssh decides who may run a command on the chosen node.
  const servers = [await listenOnUnixSocket(path, PUBLIC_SOCKET_MODE, accept(false))];
  try {
    servers.push(await listenOnUnixSocket(adminPath, PRIVATE_SOCKET_MODE, accept(true)));
  } catch (error) {
    servers[0]!.close();
    throw error;
  }

  return {
    reply(client, reply) {
      clients.get(client)?.reply(reply);
    },
    close() {
      // Closing the servers removes the socket files.
      for (const server of servers) server.close();
      for (const { socket } of clients.values()) socket.destroy();
    },
  };
}

/**
 * Listens on a Unix socket with the given mode, replacing a stale socket file.
 *
 * @throws If the socket cannot be bound, or another daemon is listening on it.
 */
export async function listenOnUnixSocket(
  path: string,
  mode: number,
  accept: (socket: Socket) => void,
): Promise<Server> {
  await prepareSocketPath(path);
  const server = createServer({ allowHalfOpen: true }, accept);
  server.maxConnections = CLIENTS_MAX;
  // Keeps other users out until the socket has its final mode.
  const umask = process.umask(0o177);
  try {
    server.listen(path);
    await once(server, 'listening');
  } catch (error) {
    throw bindError(`socket ${path}`, '--socket', error);
  } finally {
    process.umask(umask);
  }
  chmodSync(path, mode);
  server.on('error', () => {});
  return server;
}

interface Connection {
  readonly socket: Socket;
  reply(reply: ControlReply): void;
}

interface ConnectionOptions {
  readonly client: number;
  readonly isAdmin: boolean;
  readonly path: string;
  readonly handlers: ControlSocketHandlers;
}

function serveConnection(
  socket: Socket,
  { client, isAdmin, path, handlers }: ConnectionOptions,
): Connection {
  const splitter = createLineSplitter(CONTROL_REQUEST_BYTES_MAX);
  let bufferedLines: string[] = [];
  const idsAwaitingResponse = new Set<number | undefined>();
  let isInputClosed = false;
  const forward = (request: ControlRequest): void => handlers.onRequest(client, request);
  const verifier = createUserVerifier(socket, path, { forward, reply, onIdle: handleLines });

  function reply(response: ControlReply): void {
    idsAwaitingResponse.delete(response.id);
    socket.write(`${JSON.stringify(response)}\n`);
    closeIfDone();
  }

  /**
   * Closes the connection once a half-closed client has received the first response to each
   * request. Such a client may still be reading, as `echo ... | nc -U` does, but it may also have
   * been killed. Some requests get several responses, but the connection is not kept open for the
   * later ones. Otherwise, one pending job would keep all jobs of a dead client registered.
   */
  function closeIfDone(): void {
    if (verifier.isBusy()) return;
    if (isInputClosed && idsAwaitingResponse.size === 0 && bufferedLines.length === 0) socket.end();
  }

  function handle(line: string): void {
    const decoded = decodeControlRequest(line);
    if (!decoded.ok) return writeError(socket, decoded.id, decoded.reason);
    const { request } = decoded;
    if (!isAdmin && isAdministratorRequest(request)) {
      return writeError(socket, request.id, `${request.op}: ${ADMIN_ONLY}`);
    }
    if ('id' in request) idsAwaitingResponse.add(request.id);
    if (request.op !== 'about') verifier.submit(request);
    else reply({ op: 'about', id: request.id, about: handlers.describe() });
  }

  /**
   * Handles buffered requests. Pauses while the client is not reading its responses, which are long
   * in a large cluster. Yields after a time slice, so that a busy client cannot starve the others.
   */
  function handleLines(): void {
    if (socket.destroyed) return;
    const deadlineMs = performance.now() + TIME_SLICE_MS;
    const isReady = (): boolean => !verifier.isBusy() && socket.writableLength <= BACKLOG_BYTES_MAX;
    let handled = 0;
    while (handled < bufferedLines.length && isReady() && performance.now() < deadlineMs) {
      handled += 1;
      handle(bufferedLines[handled - 1]!);
    }
    bufferedLines = bufferedLines.slice(handled);
    if (splitter.error !== undefined) {
      socket.destroy();
    } else if (bufferedLines.length === 0) {
      socket.resume();
    } else {
      socket.pause();
      if (isReady()) setImmediate(handleLines);
    }
    closeIfDone();
  }

  handlers.onOpen(client);
  socket.on('data', (bytes) => {
    bufferedLines.push(...splitter.push(bytes));
    handleLines();
  });
  socket.on('drain', handleLines);
  socket.on('end', () => {
    isInputClosed = true;
    closeIfDone();
  });
  socket.on('error', () => socket.destroy());
  socket.on('close', () => handlers.onClose(client));
  return { socket, reply };
}

function writeError(socket: Socket, id: number | undefined, reason: string): void {
  socket.write(`${JSON.stringify({ op: 'error', id, reason })}\n`);
}

/**
 * Creates the socket's directory. If the daemon runs as root, all users can access the directory;
 * otherwise only the daemon's user can.
 */
function createSocketDirectory(path: string): void {
  mkdirSync(path);
  chmodSync(path, process.getuid?.() === 0 ? 0o755 : 0o700);
}

/** Creates the socket's directory, and removes a stale socket left by a daemon that has exited. */
async function prepareSocketPath(path: string): Promise<void> {
  const create = () => createSocketDirectory(dirname(path));
  if (!existsSync(dirname(path))) {
    explainErrors(`cannot create ${dirname(path)}`, create, 'choose another with --socket');
  }
  const found = lstatSync(path, { throwIfNoEntry: false });
  if (!found?.isSocket()) return;
  const probe = connect(path);
  try {
    await once(probe, 'connect');
  } catch (error) {
    // Only ECONNREFUSED means that no daemon is listening. EAGAIN comes from a daemon that is too
    // busy to accept connections.
    if ((error as NodeJS.ErrnoException).code !== 'ECONNREFUSED') {
      throw bindError(`socket ${path}`, '--socket', error);
    }
    unlinkSync(path);
    return;
  } finally {
    probe.destroy();
  }
  throw new Error(
    `socket ${path}: another dshd is listening on it: stop that daemon, or use --socket PATH`,
  );
}
