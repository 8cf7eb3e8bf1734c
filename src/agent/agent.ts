/**
 * The per-user agent: serves `dsh` on a Unix socket, asks dshd where commands run, and keeps one
 * warm ssh to each node in use. This file connects its parts.
 *
 * The agent binds its socket under a temporary name and renames it into place. So the socket accepts
 * connections as soon as clients can find it, and replaces a dead one without a gap.
 *
 * If two agents start at once, the later rename wins. The other agent notices that the path is no
 * longer its own, stops accepting, and ends after its last client. So no lock or pid file is
 * needed, and leftovers of a killed agent do not hinder the next one.
 */
import { chmodSync, lstatSync, renameSync, unlinkSync } from 'node:fs';
import { createServer, type Server, type Socket } from 'node:net';
import { dirname, join } from 'node:path';
import { checkSocketPath } from '../system/socket-path.ts';
import { createChannels } from './transport/channel.ts';
import { type Client, serveClient } from './client-connection.ts';
import type { Services } from './command.ts';
import { createLines } from './recipes/build-throttle.ts';
import {
  createMarkFiles,
  createTurns,
  randomName,
  removeLeftMarks,
} from './filesystem/sentinel-files.ts';
import { createPlacer } from './placement/request-node.ts';
import { createRefusals } from './placement/unusable-nodes.ts';
import { withoutCallVariables } from './request.ts';
import { createSharedDirectories } from './filesystem/shared-filesystems.ts';
import { createTravellingFiles } from './filesystem/file-forwarding.ts';

interface AgentOptions {
  readonly socketPath: string;
  readonly environment: NodeJS.ProcessEnv;
  /** From the start of ssh to its runner's HELLO. */
  readonly connectTimeoutMs?: number;
  /** How long a filesystem may take to prove that a node shares it. */
  readonly sharingTimeoutMs?: number;
}

export interface Agent {
  /** Counts for tests: all are 0 when no client is served. */
  counts(): { readonly clients: number; readonly channels: number; readonly jobs: number };
  /** Ends at once. Its commands are lost, and their runners end them. */
  end(): void;
  /** Resolves when all clients and channels are closed. */
  readonly ended: Promise<void>;
}

const CONNECT_TIMEOUT_MS = 15_000;
const IDLE_SECONDS = 600;
/** Without a connection to a node. */
const ALONE_SECONDS = 5;

/** Runs until it has been idle for DSH_AGENT_IDLE seconds, or is told to end by a signal. */
export async function runAgent(options: AgentOptions): Promise<void> {
  const agent = await startAgent(options);
  for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP'] as const) process.on(signal, agent.end);
  await agent.ended;
}

/** Rejects with one line when the socket cannot be made. */
export async function startAgent(options: AgentOptions): Promise<Agent> {
  const { socketPath, connectTimeoutMs = CONNECT_TIMEOUT_MS } = options;
  // A plain object, since each access to process.env calls getenv(3), and a command needs many.
  const environment = { ...options.environment };
  const services: Services = {
    placer: createPlacer(withoutCallVariables(environment)),
    lines: createLines(),
    channels: createChannels(connectTimeoutMs),
    shared: createSharedDirectories(
      createMarkFiles(socketPath),
      createTurns(),
      options.sharingTimeoutMs,
    ),
    travelling: createTravellingFiles(connectTimeoutMs),
    refusals: createRefusals(),
    isFirst: createFirstTimes(),
    environment: withoutCallVariables(environment),
  };
  const { placer, channels, travelling } = services;
  const clients = new Set<Client>();
  let usedMs = performance.now();
  let isListening = true;
  let markEnded: () => void;
  const ended = new Promise<void>((resolve) => {
    markEnded = resolve;
  });

  const server = await listenAt(socketPath, {
    onConnection(socket) {
      const client = serveClient(socket, services, () => {
        clients.delete(client);
        usedMs = performance.now();
        if (!isListening) endIfUnused();
      });
      clients.add(client);
    },
    isIdle() {
      if (travelling.hasBackgroundProcesses()) usedMs = performance.now();
      // Without a connection there is nothing to keep warm. In a sandbox with a /tmp of its own, each
      // command starts an agent.
      const usual = channels.counts().channels > 0 ? IDLE_SECONDS : ALONE_SECONDS;
      const wanted = Number(environment['DSH_AGENT_IDLE'] || usual);
      const idleMs = performance.now() - usedMs;
      return clients.size === 0 && idleMs >= (wanted >= 0 ? wanted : usual) * 1000;
    },
    onClose() {
      isListening = false;
      endIfUnused();
    },
  });

  void removeLeftMarks(socketPath);

  /** After the agent stops listening, it still serves its last clients. */
  function endIfUnused(): void {
    if (clients.size > 0) return;
    placer.close();
    void channels.close().then(markEnded);
  }

  return {
    counts: () => ({ clients: clients.size, ...channels.counts() }),
    end() {
      server.close();
      for (const client of clients) client.end();
      travelling.close();
      void channels.close();
    },
    ended,
  };
}

const TEXTS_REMEMBERED_MAX = 1000;

/** True for a text that it has not seen among the last ones. */
function createFirstTimes(): (text: string) => boolean {
  const texts = new Set<string>();
  return (text) => {
    if (texts.has(text)) return false;
    for (const oldest of texts) {
      if (texts.size < TEXTS_REMEMBERED_MAX) break;
      texts.delete(oldest);
    }
    texts.add(text);
    return true;
  };
}

interface AgentServer {
  /** Stops accepting, and removes the socket if the path is still its own. */
  close(): void;
}

interface AgentServerHandlers {
  onConnection(socket: Socket): void;
  /** Whether nobody needs this server any more. */
  isIdle(): boolean;
  /** Called once, when clients can no longer reach this server. */
  onClose(): void;
}

const LOOK_MS = 3000;

/** Rejects with one line when the socket cannot be made. */
export async function listenAt(path: string, handlers: AgentServerHandlers): Promise<AgentServer> {
  const temporary = join(dirname(path), `.${randomName(3)}`);
  // If the path is too long, the kernel cuts it and binds the socket under the shorter name.
  const checked = checkSocketPath(temporary);
  if (!checked.ok) throw new Error(checked.reason);
  const server = createServer(handlers.onConnection);
  await listen(server, temporary, path);
  chmodSync(temporary, 0o600);
  const identity = readIdentity(temporary);
  moveInto(path, temporary);

  let isClosing = false;
  const timer = setInterval(() => {
    if (readIdentity(path) !== identity || handlers.isIdle()) close();
  }, LOOK_MS);

  function close(): void {
    if (isClosing) return;
    isClosing = true;
    clearInterval(timer);
    if (readIdentity(path) === identity) unlinkSync(path);
    // Clients that connected while the path was ours are in the queue now; closing would reject
    // them. One turn of the event loop accepts the whole queue.
    setImmediate(() => {
      server.close();
      handlers.onClose();
    });
  }

  return { close };
}

/** Replaces only a socket, so that a wrong DSH_AGENT never deletes a user's file. */
function moveInto(path: string, temporary: string): void {
  try {
    const found = lstatSync(path, { throwIfNoEntry: false });
    if (found && !found.isSocket()) throw new Error('it is not a socket');
    renameSync(temporary, path);
  } catch (error) {
    unlinkSync(temporary);
    throw cannotListen(path, error as Error);
  }
}

function cannotListen(path: string, { message }: Error): Error {
  return new Error(`cannot listen at ${path}: ${message}; set DSH_AGENT to another path`);
}

function listen(server: Server, temporary: string, path: string): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', (error) => reject(cannotListen(path, error)));
    server.listen(temporary, resolve);
  });
}

/** Identifies this socket among all that were or will be at its path; empty if there is none. */
function readIdentity(path: string): string {
  const stats = lstatSync(path, { bigint: true, throwIfNoEntry: false });
  // The file system soon reuses a freed inode number, but not together with the same time.
  return stats ? `${stats.dev} ${stats.ino} ${stats.mtimeNs}` : '';
}
