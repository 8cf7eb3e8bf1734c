/** Listens on the local loopback on behalf of the servers in one remote mount namespace. */
import { once } from 'node:events';
import { createServer } from 'node:net';
import { endpointFlags, type SocketRequest } from '../../core/wire/sockets.ts';
import { moveToClient } from './client-listener.ts';
import { chooseIpv4Address } from './loopback-aliases.ts';
import { isNamedPort, mayListenOnPort } from './policy.ts';
import {
  createSystemError,
  getErrorCode,
  type RequestContext,
  socketOptions,
} from './request-context.ts';

/** One local socket. With SO_REUSEPORT, it stands for several remote ones. */
interface SharedListener {
  /** Resolves with the function that closes the socket. */
  readonly opened: Promise<() => void>;
  readonly users: Set<RequestContext>;
}

type Listeners = Map<string, SharedListener>;

const NODE_HINT = 'pass --localhost=node or set DSH_LOCALHOST=node';
const LISTEN_BACKLOG = 4096;

/**
 * Creates the handler of LISTEN for ports. It rejects with EADDRINUSE if listen(2) must fail, and
 * with another error if the server should run without being forwarded.
 */
export function createTcpListeners(): (
  request: SocketRequest,
  context: RequestContext,
) => Promise<void> {
  const listeners: Listeners = new Map();
  return (request, context) => listenOnPort(listeners, request, context);
}

async function listenOnPort(
  listeners: Listeners,
  request: SocketRequest,
  context: RequestContext,
): Promise<void> {
  const { port, flags } = request;
  // A kernel has probably chosen an ephemeral port, and the local one would have chosen another.
  const isFixed = !(flags & endpointFlags.ephemeral);

  if (context.hasPrivatePorts && !isNamedPort(context.option, port)) {
    if (isFixed && (await context.classifyPort!(port)) === 'shared') {
      context.notify(
        `port ${port} is also in use on the local node, so any earlier connection to it from this job went there; to prevent that, ${NODE_HINT}`,
      );
    }
    throw createSystemError('EACCES');
  }

  if (!mayListenOnPort(context.policy, port)) {
    if (isFixed) {
      context.notify(
        `port ${port} is not forwarded because you are root; pass --localhost=${port} to forward it`,
      );
    }
    throw createSystemError('EACCES');
  }

  try {
    await listenOnLoopback(listeners, request, context);
  } catch (error) {
    context.signal.throwIfAborted();
    const code = getErrorCode(error);
    if (code === 'EADDRINUSE' && isFixed) {
      context.notify(
        `port ${port} is in use on the local node; to use the remote node's own ports, ${NODE_HINT}`,
      );
      throw error;
    }
    context.notify(
      `port ${port} is not forwarded because listening on it locally has failed with ${code}; use another port to reach the server from the local node`,
    );
    throw createSystemError('EBUSY', { cause: error });
  }
}

async function listenOnLoopback(
  listeners: Listeners,
  { flags, port, path }: SocketRequest,
  context: RequestContext,
): Promise<void> {
  const listenAt = (host: string) => joinListener(listeners, host, port, context);
  const ipv4 = chooseIpv4Address(context.aliases, path);
  const leaveIpv4 = flags & endpointFlags.ipv4 ? await listenAt(ipv4) : undefined;
  if (!(flags & endpointFlags.ipv6)) return;
  await listenAt('::1').catch(async (error: unknown) => {
    // If the local node lacks IPv6, `localhost` must still lead to the server.
    if (['EADDRNOTAVAIL', 'EAFNOSUPPORT'].includes(getErrorCode(error))) {
      return listenAt('127.0.0.1');
    }
    leaveIpv4?.();
    throw error;
  });
}

/** Listens until the context's signal is aborted, or the returned function is called. */
async function joinListener(
  listeners: Listeners,
  host: string,
  port: number,
  context: RequestContext,
): Promise<() => void> {
  context.signal.throwIfAborted();
  const key = `${host} ${port}`;
  const listener = listeners.get(key) ?? openListener(host, port, context);
  const { opened, users } = listener;
  listeners.set(key, listener);
  users.add(context);

  let close: (() => void) | undefined;
  function leave(): void {
    if (!users.has(context)) return;
    users.delete(context);
    if (users.size > 0) return;
    listeners.delete(key);
    close?.();
  }

  try {
    close = await opened;
  } finally {
    if (!close || context.signal.aborted) leave();
  }
  context.signal.addEventListener('abort', leave);
  return leave;
}

function openListener(host: string, port: number, context: RequestContext): SharedListener {
  const users = new Set<RequestContext>();
  const server = createServer(socketOptions, (socket) => [...users].at(-1)!.accept(socket));
  server.on('error', () => {}).listen({ host, port, backlog: LISTEN_BACKLOG });
  const opened = once(server, 'listening').then(() => moveToClient(server, context.clientSocket));
  return { users, opened };
}
