/**
 * The Unix sockets for clients on this host; `core/wire/control.ts` is the protocol. Node.js cannot
 * tell which user has connected. So requests that only root and the daemon's own user may make have
 * a separate socket, which no other user can open.
 */
import { once } from 'node:events';
import { chmodSync, existsSync, lstatSync, mkdirSync, unlinkSync } from 'node:fs';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { dirname } from 'node:path';
import {
  ADMIN_SUFFIX,
  administratorOps,
  CONTROL_REQUEST_BYTES_MAX,
  type ControlReply,
} from '../core/wire/control.ts';
import {
  type ControlRequest,
  decodeControlRequest,
  type DecodedRequest,
} from '../core/wire/control-request.ts';
import { createLineSplitter } from '../system/line-splitter.ts';
import { checkSocketPath } from '../system/socket-path.ts';
import { bindError, describeError } from './log.ts';
import type { About } from '../core/wire/control-report.ts';

const BACKLOG_BYTES_MAX = 1024 * 1024;
const CLIENTS_MAX = 4096;
/** Other daemons wait 20 ms for an answer. */
const TURN_MS = 2;

interface LocalSocketHandlers {
  onOpen(client: number): void;
  onRequest(client: number, request: ControlRequest): void;
  onClose(client: number): void;
  /** Answers `about`, since the core does not know how the daemon was set up. */
  describe(): About;
}

export interface LocalSocket {
  reply(client: number, reply: ControlReply): void;
  close(): void;
}

export const everybody = 0o666;
const owner = 0o600;

/** Throws an Error of one line if a socket is not available. Client numbers start at 1. */
export async function openLocalSocket(
  path: string,
  handlers: LocalSocketHandlers,
): Promise<LocalSocket> {
  const checked = checkSocketPath(`${path}${ADMIN_SUFFIX}`);
  if (!checked.ok) throw new Error(`${checked.reason}: choose another with --socket`);
  const clients = new Map<number, Attended>();
  let lastClient = 0;
  const admit = (socket: Socket, mayAdminister: boolean): void => {
    lastClient += 1;
    const client = lastClient;
    const forget = (): void => void clients.delete(client);
    clients.set(client, attend(socket, { client, mayAdminister, handlers, forget }));
  };
  // Every user on this host may ask where to run a command; ssh decides who may run it there.
  const servers = [await listen(path, everybody, (socket) => admit(socket, false))];
  try {
    servers.push(await listen(`${path}${ADMIN_SUFFIX}`, owner, (socket) => admit(socket, true)));
  } catch (error) {
    servers[0]!.close();
    throw error;
  }

  return {
    reply(client, reply) {
      clients.get(client)?.reply(reply);
    },
    close() {
      // Closing the servers removes the paths.
      for (const server of servers) server.close();
      for (const { socket } of clients.values()) socket.destroy();
    },
  };
}

/** Throws an Error of one line. */
export async function listen(
  path: string,
  mode: number,
  admit: (socket: Socket) => void,
): Promise<Server> {
  await makeRoom(path);
  const server = createServer({ allowHalfOpen: true }, admit);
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

type ErrorReply = { op: 'error'; id: number | undefined; reason: string };

interface Attended {
  readonly socket: Socket;
  reply(reply: ControlReply): void;
}

interface Attendance {
  readonly client: number;
  readonly mayAdminister: boolean;
  readonly handlers: LocalSocketHandlers;
  forget(): void;
}

function attend(socket: Socket, { client, mayAdminister, handlers, forget }: Attendance): Attended {
  const splitter = createLineSplitter(CONTROL_REQUEST_BYTES_MAX);
  let lines: string[] = [];
  const unanswered = new Set<number | undefined>();
  let hasEnded = false;

  function reply(line: ControlReply): void {
    unanswered.delete(line.id);
    socket.write(`${JSON.stringify(line)}\n`);
    endIfDone();
  }

  /**
   * A client that has finished sending may still read answers, as `echo ... | nc -U` does. But it may as well have been
   * killed, so it gets only the first to each request. Otherwise its jobs would last as long as one of them waits.
   */
  function endIfDone(): void {
    if (hasEnded && unanswered.size === 0 && lines.length === 0) socket.end();
  }

  function handle(line: string): void {
    const decoded = permit(decodeControlRequest(line), mayAdminister);
    if (decoded.ok) {
      const { request } = decoded;
      if ('id' in request) unanswered.add(request.id);
      if (request.op !== 'about') handlers.onRequest(client, request);
      else reply({ op: 'about', id: request.id, about: handlers.describe() });
      return;
    }
    const { id, reason } = decoded;
    socket.write(`${JSON.stringify({ op: 'error', id, reason } satisfies ErrorReply)}\n`);
  }

  /**
   * Stops answering a client that does not read, since answers are long in a large cluster. A client that
   * asks much takes turns with the others.
   */
  function handleLines(): void {
    if (socket.destroyed) return;
    const untilMs = performance.now() + TURN_MS;
    const isReader = (): boolean => socket.writableLength <= BACKLOG_BYTES_MAX;
    let taken = 0;
    while (taken < lines.length && isReader() && performance.now() < untilMs) {
      taken += 1;
      handle(lines[taken - 1]!);
    }
    lines = lines.slice(taken);
    if (splitter.error !== undefined) socket.destroy();
    else if (lines.length === 0) socket.resume();
    else {
      socket.pause();
      if (isReader()) setImmediate(handleLines);
    }
    endIfDone();
  }

  handlers.onOpen(client);
  socket.on('data', (bytes) => {
    lines.push(...splitter.push(bytes));
    handleLines();
  });
  socket.on('drain', handleLines);
  socket.on('end', () => {
    hasEnded = true;
    endIfDone();
  });
  socket.on('error', () => socket.destroy());
  socket.on('close', () => {
    forget();
    handlers.onClose(client);
  });
  return { socket, reply };
}

function permit(decoded: DecodedRequest, mayAdminister: boolean): DecodedRequest {
  if (mayAdminister || !decoded.ok || !administratorOps.includes(decoded.request.op))
    return decoded;
  const { op } = decoded.request;
  const reason = `${op}: expected on the administrator's socket, whose name ends with ${ADMIN_SUFFIX}`;
  return 'id' in decoded.request ? { ok: false, reason, id: decoded.request.id } : decoded;
}

/** All users may reach root's socket; a user's own directory is private. */
function makeDirectory(path: string): void {
  mkdirSync(path);
  chmodSync(path, process.getuid?.() === 0 ? 0o755 : 0o700);
}

/** Makes the directory, and removes the socket of a daemon that has ended. */
async function makeRoom(path: string): Promise<void> {
  try {
    if (!existsSync(dirname(path))) makeDirectory(dirname(path));
  } catch (error) {
    throw new Error(
      `cannot make ${dirname(path)}: ${describeError(error)}: choose another with --socket`,
      { cause: error },
    );
  }
  const found = lstatSync(path, { throwIfNoEntry: false });
  if (!found?.isSocket()) return;
  const probe = connect(path);
  try {
    await once(probe, 'connect');
  } catch (error) {
    // Only ECONNREFUSED means that no daemon listens. EAGAIN comes from one that is too busy to
    // accept.
    if ((error as NodeJS.ErrnoException).code !== 'ECONNREFUSED') {
      throw bindError(`socket ${path}`, '--socket', error);
    }
    unlinkSync(path);
    return;
  } finally {
    probe.destroy();
  }
  throw new Error(`socket ${path}: another dshd answers there: stop it, or choose --socket PATH`);
}
