/**
 * Makes the local loopback and Unix sockets available to the commands in one remote mount namespace,
 * and their servers to local programs. The node only asks: every request is checked against the
 * policy of a command that is running on it.
 */
import { closeSync } from 'node:fs';
import type { Socket } from 'node:net';
import { constants } from 'node:os';
import type { Frame } from '../../core/wire/frame.ts';
import { endpointFlags, type SocketRequest } from '../../core/wire/sockets.ts';
import { logIfBug } from '../log.ts';
import type { BoundSocket } from './bound-socket.ts';
import { connectLocally } from './connect.ts';
import { type ForwardedConnection, relayConnection } from './connection.ts';
import { drainConnection } from './drain.ts';
import { getErrorCode, type RequestContext, type SocketCommand } from './request-context.ts';
import { openSocketStream, type SocketStream, type SocketStreamOptions } from './socket-stream.ts';
import { createTcpListeners } from './tcp-listeners.ts';
import { createUnixListeners, type UnixListeners } from './unix-listeners.ts';

/** The socket forwarding of one session. */
export interface SocketForwarding extends Pick<SocketStream, 'obstacle' | 'destroy'> {
  /** Lets the node make requests for a command. */
  addCommand(commandId: number, command: SocketCommand): void;
  /**
   * Ends a command's access and closes its listeners. Resolves once what it has sent is delivered, and
   * rejects if the stream closes first.
   */
  removeCommand(commandId: number): Promise<void>;
  /**
   * Returns a promise that resolves when a command's connections have closed, or undefined if it
   * has none.
   */
  watchConnections(commandId: number): Promise<unknown> | undefined;
  /** Resets a command's connections, so that nothing more from it has an effect. */
  resetConnections(commandId: number): void;
  /** Takes a socket that the file server has bound for a command. */
  addBoundSocket(socket: BoundSocket): void;
}

interface State {
  readonly stream: SocketStream;
  readonly commands: Map<number, SocketCommand>;
  /** The listeners and the pending connections, by ID. */
  readonly requests: Map<number, { commandId: number; controller: AbortController }>;
  readonly connections: Map<number, ForwardedConnection & { commandId: number }>;
  readonly listenOnPort: ReturnType<typeof createTcpListeners>;
  readonly unixListeners: UnixListeners;
  lastAcceptedId: number;
  /**
   * The number of requests that are being handled. It includes withdrawn ones, which can hold a
   * descriptor until their handler returns.
   */
  unansweredCount: number;
}

/**
 * The most sockets that are forwarded at once, which bounds the descriptors that one node can make
 * the agent hold.
 */
const SOCKETS_MAX = 4096;
const TOO_MANY_SOCKETS = `cannot forward more than ${SOCKETS_MAX} sockets at once; run the command locally`;

/** Starts forwarding, without waiting for the node. */
export async function startSocketForwarding(
  options: SocketStreamOptions,
): Promise<SocketForwarding> {
  const stream = await openSocketStream(options, (id, frame) => handleFrame(state, id, frame));
  const state: State = {
    stream,
    commands: new Map(),
    requests: new Map(),
    connections: new Map(),
    listenOnPort: createTcpListeners(),
    unixListeners: createUnixListeners(),
    lastAcceptedId: 0,
    unansweredCount: 0,
  };
  stream.closed.addEventListener('abort', () => {
    for (const id of state.requests.keys()) withdrawRequest(state, id);
    for (const connection of state.connections.values()) connection.reset();
  });

  return {
    obstacle: stream.obstacle,
    destroy: stream.destroy,
    addCommand: (commandId, command) => state.commands.set(commandId, command),
    removeCommand: (commandId) => removeCommand(state, commandId),
    watchConnections(commandId) {
      const closings = listConnections(state, commandId).map(([, each]) => each.closed);
      return closings.length > 0 ? Promise.all(closings) : undefined;
    },
    resetConnections(commandId) {
      for (const [, connection] of listConnections(state, commandId)) connection.reset();
    },
    addBoundSocket(socket) {
      if (state.commands.size > 0) state.unixListeners.add(socket);
      else closeSync(socket.descriptor);
    },
  };
}

function handleFrame(state: State, id: number, frame: Frame): void {
  const { stream, requests, connections, commands } = state;
  if (frame.type === 'connect' || frame.type === 'listen') {
    const isNewId = id % 2 === 1 && !requests.has(id) && !connections.has(id);
    if (isNewId) void handleRequest(state, id, frame);
    else stream.destroy();
  } else if (frame.type === 'notice') {
    commands.get(id)?.notify(`${frame.message}; if the command needs that, run it locally`);
  } else if (frame.type === 'reset' && requests.has(id)) {
    withdrawRequest(state, id);
  } else {
    connections.get(id)?.handleFrame(frame);
  }
}

async function handleRequest(state: State, id: number, request: SocketRequest): Promise<void> {
  const respond = (errno: number): void => state.stream.send(id, { type: 'socket-result', errno });
  const command = state.commands.get(request.commandId);
  if (!command) {
    respond(constants.errno.EACCES);
    return;
  }
  if (isFull(state)) {
    command.notify(TOO_MANY_SOCKETS);
    respond(constants.errno.ENFILE);
    return;
  }

  const context = addRequest(state, id, request.commandId, command);
  state.unansweredCount += 1;
  try {
    if (request.type === 'connect') {
      const socket = await connectLocally(request, context);
      if (context.signal.aborted) socket.destroy();
      context.signal.throwIfAborted();
      state.requests.delete(id);
      addConnection(state, id, request.commandId, socket);
    } else if (request.flags & endpointFlags.unix) {
      await state.unixListeners.listen(request, context);
    } else {
      await state.listenOnPort(request, context);
    }
    respond(0);
  } catch (error) {
    logIfBug(error);
    withdrawRequest(state, id);
    respond(constants.errno[getErrorCode(error)]);
  }
  state.unansweredCount -= 1;
}

function isFull({ requests, connections, unansweredCount }: State): boolean {
  return Math.max(requests.size, unansweredCount) + connections.size >= SOCKETS_MAX;
}

function addRequest(
  state: State,
  id: number,
  commandId: number,
  command: SocketCommand,
): RequestContext {
  const controller = new AbortController();
  state.requests.set(id, { commandId, controller });
  return {
    ...command,
    policy: command.getPolicy(),
    signal: controller.signal,
    accept(socket) {
      if (controller.signal.aborted) {
        socket.destroy();
        return;
      }
      if (isFull(state)) {
        command.notify(TOO_MANY_SOCKETS);
        socket.destroy();
        return;
      }

      // The agent's IDs are even, and the node's are odd.
      state.lastAcceptedId = (state.lastAcceptedId + 2) % 2 ** 32;
      state.stream.send(state.lastAcceptedId, { type: 'accept', listenerId: id });
      addConnection(state, state.lastAcceptedId, commandId, socket);
    },
  };
}

function addConnection(state: State, id: number, commandId: number, socket: Socket): void {
  state.commands.get(commandId)?.onConnection?.();
  const connection = relayConnection(socket, (frame) => state.stream.send(id, frame));
  state.connections.set(id, { ...connection, commandId });
  void connection.closed.then(() => state.connections.delete(id));
}

function withdrawRequest({ requests }: State, id: number): void {
  requests.get(id)?.controller.abort();
  requests.delete(id);
}

async function removeCommand(state: State, commandId: number): Promise<void> {
  state.commands.delete(commandId);
  for (const [id, request] of state.requests) {
    if (request.commandId !== commandId) continue;
    withdrawRequest(state, id);
    state.stream.send(id, { type: 'reset' });
  }

  // The file server does not know to which command a background process belongs.
  state.unixListeners.release(state.commands.size > 0 ? commandId : undefined);
  const connections = listConnections(state, commandId);
  await Promise.all(connections.map(([id, each]) => drainConnection(id, each, state.stream)));
}

function listConnections(
  { connections }: State,
  commandId: number,
): [number, ForwardedConnection][] {
  return [...connections].filter(([, each]) => each.commandId === commandId);
}
