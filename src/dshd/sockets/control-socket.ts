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
import { ADMIN_SUFFIX, type ControlReply } from '../../core/wire/control.ts';
import { checkSocketPath } from '../../os/sockets/socket-path.ts';
import { bindError, explainErrors } from '../log.ts';
import { ControlConnection, type ControlSocketHandlers } from './control-connection.ts';

const CLIENTS_MAX = 4096;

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

  const clients = new Map<number, ControlConnection>();
  let lastClientId = 0;
  const accept = (isAdmin: boolean) => (socket: Socket) => {
    lastClientId += 1;
    const client = lastClientId;
    socket.on('close', () => clients.delete(client));
    clients.set(client, new ControlConnection(socket, { client, isAdmin, path, handlers }));
  };

  // Every local user may request a placement; ssh decides who may run a command on the chosen node.
  const publicServer = await listenOnUnixSocket(path, PUBLIC_SOCKET_MODE, accept(false));
  let adminServer: Server;
  try {
    adminServer = await listenOnUnixSocket(adminPath, PRIVATE_SOCKET_MODE, accept(true));
  } catch (error) {
    publicServer.close();
    throw error;
  }

  return {
    reply(client, reply) {
      clients.get(client)?.reply(reply);
    },
    close() {
      // Closing the servers removes the socket files.
      publicServer.close();
      adminServer.close();
      for (const connection of clients.values()) connection.destroy();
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
