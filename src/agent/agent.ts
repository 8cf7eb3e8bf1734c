/**
 * Assembles the per-user agent from its components and controls its lifetime. The agent serves
 * `dsh` clients on a Unix socket, requests a node for each command from dshd, and keeps one ssh
 * connection open to each node in use.
 *
 * A command enters through `client-connection.ts`, and `command/command.ts` drives its life cycle.
 */
import { readInstallationTimeMs } from '../installation/installation.ts';
import { shutdown } from '../os/processes/signals.ts';
import { ChannelPool } from './transport/channel-pool.ts';
import { ClientConnection } from './client-connection.ts';
import { startCommand } from './command/command.ts';
import type { Services } from './command/invocation.ts';
import { createBuildThrottle } from './recipes/build-throttle.ts';
import { createWarmUps } from './recipes/warm-up.ts';
import { createSentinelFiles, removeStaleSentinels } from './filesystem/mounts/sentinel-files.ts';
import { createPlacer } from './placement/request-node.ts';
import { createUnusableNodes } from './placement/unusable-nodes.ts';
import { createWarmNodes } from './placement/warm-nodes.ts';
import { withoutRequestVariables } from './request.ts';
import { createSharingDetector } from './filesystem/mounts/shared-filesystems.ts';
import { createFileForwarding } from './filesystem/session/file-forwarding.ts';
import { createTransportRecords } from './transport/orphans.ts';
import { listenAt, POLL_INTERVAL_MS } from './transport/listener.ts';
import {
  checkInstallation,
  createLifetime,
  type Lifetime,
  LONG_IDLE_MS,
  watchInstallation,
} from './lifetime.ts';

interface AgentOptions {
  readonly socketPath: string;
  readonly environment: NodeJS.ProcessEnv;
  /** The longest time for a login, for the runner's HELLO, and for mounting the caller's files. */
  readonly connectTimeoutMs?: number;
  /**
   * How long to wait for a filesystem to respond when checking whether a remote node shares that
   * filesystem.
   */
  readonly sharingTimeoutMs?: number;
}

/** A running agent. */
export interface Agent {
  /** Returns counts for leak checks in tests. All are 0 when no client is being served. */
  counts(): { readonly clients: number; readonly channels: number; readonly jobs: number };
  /** Leaves new clients to a successor, and stops after the last command. */
  drain(): void;
  /**
   * Stops immediately. Running commands are reported to their clients as lost, and the runners
   * terminate those commands.
   */
  stop(): void;
  /** Resolves when all clients and channels are closed. */
  readonly stopped: Promise<void>;
}

const CONNECT_TIMEOUT_MS = 15_000;
const LONG_IDLE_POLL_INTERVAL_MS = 60_000;

/**
 * Runs an agent until it has been idle for too long (`lifetime.ts`) or receives a terminating signal.
 */
export async function runAgent(options: AgentOptions): Promise<void> {
  const agent = await startAgent(options);
  process.on('SIGTERM', agent.drain).on('SIGHUP', agent.drain).on('SIGINT', agent.stop);
  process.on('SIGTERM', () => {
    shutdown.isRequested = true;
  });
  await agent.stopped;
}

/**
 * Starts an agent and resolves once it accepts clients.
 *
 * @throws A one-line error if the socket cannot be created.
 */
export async function startAgent(options: AgentOptions): Promise<Agent> {
  // Copy into a plain object, because each access to process.env calls getenv(3), and starting a
  // command takes many accesses.
  const environment = { ...options.environment };
  const lifetime = createLifetime(environment['DSH_AGENT_IDLE']);
  const clients = new Set<ClientConnection>();
  const services = createServices({ ...options, environment }, lifetime.idleTimeoutMs, clients);
  const idleMonitor = createIdleMonitor(lifetime, services, clients);
  let isListening = true;
  const { promise: stopped, resolve: resolveStopped } = Promise.withResolvers<void>();

  const listener = await listenAt(options.socketPath, {
    // A client of a later installation sees this, and starts an agent of its own in place of this one.
    // The extra millisecond makes up for rounding.
    modifiedMs: readInstallationTimeMs() + 1,
    onConnection(socket) {
      const client = new ClientConnection(socket, services, () => {
        clients.delete(client);
        if (client.getCommand()) idleMonitor.recordUse();
        if (!isListening) finishStoppingIfNoClients();
      });
      clients.add(client);
    },
    onPoll() {
      checkInstallation(listener.close);
      return idleMonitor.poll();
    },
    onClose() {
      isListening = false;
      finishStoppingIfNoClients();
    },
  });

  const installationWatcher = watchInstallation(listener.close);
  void stopped.then(() => installationWatcher?.close());
  void removeStaleSentinels(options.socketPath);

  /**
   * Finishes stopping once no client remains. An agent that no longer listens still serves its
   * existing clients, and the processes that their commands have left running.
   */
  function finishStoppingIfNoClients(): void {
    if (clients.size > 0) return;
    services.placer.close();
    void services.channels.closeWhenUnused().then(resolveStopped);
  }

  return {
    counts: () => ({ clients: clients.size, ...services.channels.counts() }),
    drain: listener.close,
    stop() {
      listener.close();
      for (const client of clients) client.stop();
      void services.channels.close();
    },
    stopped,
  };
}

function createServices(
  options: AgentOptions,
  idleTimeoutMs: number,
  clients: ReadonlySet<ClientConnection>,
): Services {
  const { socketPath, environment, connectTimeoutMs = CONNECT_TIMEOUT_MS } = options;
  const unusableNodes = createUnusableNodes();
  const records = createTransportRecords(socketPath, connectTimeoutMs);
  const warmNodes = createWarmNodes();
  const services: Services = {
    socketPath,
    transportRecords: records,
    placer: createPlacer(withoutRequestVariables(environment), warmNodes),
    buildThrottle: createBuildThrottle(),
    localThrottle: createBuildThrottle(),
    channels: new ChannelPool(connectTimeoutMs, idleTimeoutMs, records, unusableNodes.clear),
    detectSharing: createSharingDetector(createSentinelFiles(socketPath), options.sharingTimeoutMs),
    forwardFiles: createFileForwarding(connectTimeoutMs),
    unusableNodes,
    warmNodes,
    warmUps: createWarmUps(
      warmNodes,
      (request, onFrame) => startCommand(request, onFrame, services),
      () => services.buildThrottle.recount(),
    ),
    countClients: () => clients.size,
    listCommands: () => [...clients].flatMap((client) => client.getCommand() ?? []),
    isFirstTime: createFirstTimeCheck(),
    environment: withoutRequestVariables(environment),
  };
  return services;
}

interface IdleMonitor {
  recordUse(): void;
  /** Returns the time until the next call, or undefined if the agent should exit. */
  poll(): number | undefined;
}

function createIdleMonitor(
  lifetime: Lifetime,
  { channels, placer }: Services,
  clients: ReadonlySet<ClientConnection>,
): IdleMonitor {
  let lastUsedMs = performance.now();
  return {
    recordUse() {
      lastUsedMs = performance.now();
    },
    poll() {
      if ([...clients].some((client) => client.getCommand()) || channels.isInUse()) {
        lastUsedMs = performance.now();
      }

      const idleMs = performance.now() - lastUsedMs;
      const isUnused = clients.size === 0;
      const isUseful = channels.counts().channels > 0 || placer.isWatching();
      if (isUnused && lifetime.isOver(idleMs, isUseful)) return undefined;
      if (idleMs < LONG_IDLE_MS) return POLL_INTERVAL_MS;

      // This also stops the maintenance of tunnels, which could log in.
      placer.close();
      return LONG_IDLE_POLL_INTERVAL_MS;
    },
  };
}

const SEEN_KEYS_MAX = 1000;

/**
 * Creates a function that returns true the first time it sees a key. It remembers only the most
 * recent keys.
 */
function createFirstTimeCheck(): (key: string) => boolean {
  const seen = new Set<string>();
  return (key) => {
    if (seen.has(key)) return false;
    seen.add(key);
    if (seen.size > SEEN_KEYS_MAX) seen.delete(seen.values().next().value!);
    return true;
  };
}
