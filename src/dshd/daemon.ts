/** Assembles the daemon: opens its components in order, and connects them. */
import { randomInt } from 'node:crypto';
import type { HandshakeContext } from '../core/gossip/handshake.ts';
import type { DaemonInfo } from '../core/wire/control-report.ts';
import type { NodeStatus } from '../core/wire/node-status.ts';
import { encodeVersion } from '../core/wire/packet.ts';
import { formatStatusLine } from '../core/wire/status-line.ts';
import { classicConstraints } from '../core/wire/constraints.ts';
import { findBug, formatStack } from '../os/system-error.ts';
import { isSingleUser } from './sockets/peer-user.ts';
import { createPidFile } from './pid-file.ts';
import { loadEpochFile } from './clock.ts';
import { createEngine, type Engine } from './engine.ts';
import { startGpuMonitor } from './measurement/gpu-monitor.ts';
import { startHttp } from './http/server.ts';
import { type ControlSocket, openControlSocket } from './sockets/control-socket.ts';
import { createLockReader } from './measurement/lock-reader.ts';
import type { Log } from './log.ts';
import { createMeasurer } from './measurement/measure.ts';
import { type PeerTracker, trackPeers } from './network/peer-tracker.ts';
import { startMountMonitor } from './measurement/mount-monitor.ts';
import { type Network, openNetwork } from './network/network.ts';
import type { DshdOptions } from './options.ts';
import {
  describeDaemon,
  describeSettings,
  readSettings,
  type Settings,
} from './settings/settings.ts';
import { openTcpPort } from './sockets/tcp-ports.ts';
import { createSampler } from './measurement/sampler.ts';

/** The upper bound on the ID of a run, for which handshake packets have 48 bits. */
const RUN_ID_LIMIT = 2 ** 48;

/** A running daemon. */
export interface Daemon {
  /** Reloads the cluster file and the keys. If they are invalid, logs that and changes nothing. */
  reload(): Promise<void>;
  /** Releases what the next daemon needs. Timers keep running, so the process must exit at once. */
  close(): void;
}

/** Something that holds a port, a file or a child process. */
interface Component {
  close(): void;
}

/** What the steps of startup share. */
interface Startup {
  readonly options: DshdOptions;
  readonly socketPath: string;
  readonly log: Log;
  /** Records a component and returns it. Components are closed in reverse order of registration. */
  register<Opened extends Component>(component: Opened): Opened;
}

/**
 * Starts all components of the daemon.
 *
 * @throws If a component fails to start. The components already started are closed first, as
 *   by `Daemon.close`.
 */
export async function startDaemon(
  options: DshdOptions,
  socketPath: string,
  log: Log,
): Promise<Daemon> {
  const components: Component[] = [];
  const register: Startup['register'] = (component) => {
    components.push(component);
    return component;
  };
  const close = (): void => {
    for (const component of components.splice(0).toReversed()) component.close();
  };

  try {
    const reload = await assemble({ options, socketPath, log, register });
    return { reload, close };
  } catch (error) {
    close();
    throw error;
  }
}

/** Opens and connects the components. Returns the function that reloads the settings. */
async function assemble(startup: Startup): Promise<Daemon['reload']> {
  const { options, socketPath, log, register } = startup;
  const { maxLoops, stateDirectory } = options;
  let settings = await readSettings(options, log);
  const { cluster, policy, authenticator } = settings;
  const nodeName = cluster.self.name;

  const pidFile = register(createPidFile(options.pidFile));
  const measurer = createMeasurer(options);
  const gpuMonitor = register(startGpuMonitor(options));
  const readMountSupport = startMountMonitor(options);
  // The epoch is the start time by which peers tell this run of the daemon from earlier ones.
  const epochFile = loadEpochFile({ stateDirectory, socketPath, nodeName }, log);

  const engine: Engine = createEngine({
    cluster,
    policy,
    authenticator,
    dropAfterTicks: maxLoops,
    version: encodeVersion(DSH_VERSION),
    epoch: epochFile.epoch,
    lastJobId: epochFile.lastJobId,
    reserveJobIds: epochFile.reserveJobIds,
    clockMs: Date.now(),
    measurement: measurer.sample(),
    send: (to, bytes) => network.send(to, bytes),
    reply: (client, reply) => controlSocket.reply(client, reply),
    readLocks: createLockReader(options.procfs),
    routeOf: (node) => network.routeOf(node),
    onIdleEnd: () => sampler.sampleSoon(),
    sample: () => sampler.sample(),
  });
  const readGpus = () => gpuMonitor.read(settings.cluster.self.gpus);
  const sampler = createSampler(engine, measurer, readGpus, readMountSupport);

  const { network, peers } = await openGossip(startup, engine, () => settings);
  let webPage: string | undefined;
  const describe = () => describeDaemon(options, settings, webPage);
  const controlSocket = register(await serveClients(socketPath, engine, describe));
  peers.configure();
  if (!options.standalone) webPage = await openTcpPorts(startup, engine, nodeName);

  sampler.sampleSoon();
  pidFile.write();
  register(epochFile.persist());
  log(`started: ${describeSettings(options, settings)}`);

  return async () => {
    const reloaded = await readSettings(options, log).catch((error: Error) => error);
    if (reloaded instanceof Error) {
      if (findBug(reloaded) === reloaded) log(formatStack(reloaded));
      log(`${reloaded.message}; keeping the old cluster and keys`);
      return;
    }
    settings = reloaded;
    peers.configure();
    log(`reloaded the cluster file and keys: ${describeSettings(options, settings)}`);
  };
}

/** Opens the network, and the component that tells it and the core who the peers are. */
async function openGossip(
  { options, socketPath, log, register }: Startup,
  engine: Engine,
  getSettings: () => Settings,
): Promise<{ network: Network; peers: PeerTracker }> {
  const runId = randomInt(1, RUN_ID_LIMIT);
  const getHandshakeContext = (): HandshakeContext => {
    const { cluster, authenticator } = getSettings();
    return { self: cluster.self.id, authenticator, runId, nowMs: performance.now() };
  };

  const network: Network = await openNetwork({
    port: options.udpPort,
    listen: options.listen,
    socketPath,
    self: getSettings().cluster.self.id,
    getHandshakeContext,
    onPacket: engine.receive,
    onOpen: (node) => engine.dispatch({ type: 'route-opened', node }),
    onDescription: (handshake, source) => peers.discoverer.receive(handshake, source),
    onSeen: (node) => peers.discoverer.markSeen(node),
  });
  const peers = trackPeers({ engine, network, log, getSettings, getHandshakeContext });
  register(network);
  return { network, peers };
}

function serveClients(
  socketPath: string,
  engine: Engine,
  describe: () => DaemonInfo,
): Promise<ControlSocket> {
  return openControlSocket(socketPath, {
    onOpen: (client) => engine.dispatch({ type: 'client-opened', client }),
    onRequest: (client, request) => engine.dispatch({ type: 'request', client, request }),
    onClose: (client) => engine.dispatch({ type: 'client-closed', client }),
    describe,
  });
}

/** Opens the status, best-node and HTTP ports. Returns the web page's address, if there is one. */
async function openTcpPorts(
  startup: Startup,
  engine: Engine,
  nodeName: string,
): Promise<string | undefined> {
  const { options, socketPath, log, register } = startup;
  register(await openStatusPort(options, engine));
  register(await openBestPort(options, engine));
  const identity = { self: nodeName, version: DSH_VERSION, isSingleUser: isSingleUser(socketPath) };
  return register(await startHttp({ options, engine, ...identity }, log)).url;
}

/** Opens the status port, which responds with one status line per node. */
function openStatusPort(
  { statusPort: port, listen }: DshdOptions,
  engine: Engine,
): Promise<Component> {
  const text = (): string => engine.knownNodes().map(statusLine).join('');
  return openTcpPort({ port, listen, option: '--status-port', text });
}

/** Opens the port that reports the best node. The response is empty if no node is eligible. */
function openBestPort({ bestPort: port, listen }: DshdOptions, engine: Engine): Promise<Component> {
  const text = (): string => {
    const reply = engine.request({ op: 'best', constraints: classicConstraints });
    return reply.op === 'best' ? statusLine(reply.node) : '';
  };
  return openTcpPort({ port, listen, option: '--best-port', text });
}

function statusLine(node: NodeStatus): string {
  return `${formatStatusLine(node)}\n`;
}
