/** Assembles the daemon: opens its components in order, and connects them. */
import { randomInt } from 'node:crypto';
import type { Effect } from '../core/state/daemon-state.ts';
import type { HandshakeContext } from '../core/gossip/handshake.ts';
import type { MountSupport } from '../core/wire/load-report.ts';
import type { NodeStatus } from '../core/wire/node-status.ts';
import { encodeVersion } from '../core/wire/packet.ts';
import { formatStatusLine } from '../core/wire/status-line.ts';
import { classicConstraints } from '../core/wire/constraints.ts';
import { hasActiveDrainFile } from '../installation/drain-file.ts';
import { isSingleUser } from './peer-user.ts';
import { createPidFile } from './pid-file.ts';
import { loadEpochFile } from './clock.ts';
import { createEngine, type Engine } from './engine.ts';
import { type GpuMonitor, startGpuMonitor } from './gpu-monitor.ts';
import { startHttp } from './http/server.ts';
import { type ControlSocket, openControlSocket } from './control-socket.ts';
import { createLockReader } from './lock-reader.ts';
import type { Log } from './log.ts';
import { createMeasurer, type Measurer } from './measure.ts';
import { type PeerTracker, trackPeers } from './peer-tracker.ts';
import { startMountMonitor } from './mount-monitor.ts';
import { type Network, openNetwork } from './network.ts';
import type { DshdOptions } from './options.ts';
import { describeDaemon, describeSettings, readSettings, type Settings } from './settings.ts';
import { openTcpPort } from './tcp-ports.ts';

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
  const close = (): void => {
    for (const component of components.splice(0).toReversed()) component.close();
  };
  try {
    const reload = await assemble(options, socketPath, log, (component) => {
      components.push(component);
      return component;
    });
    return { reload, close };
  } catch (error) {
    close();
    throw error;
  }
}

/**
 * Opens and connects the components, and passes each to `register` so that it is closed later.
 * Returns the function that reloads the settings.
 */
async function assemble(
  options: DshdOptions,
  socketPath: string,
  log: Log,
  register: <P extends Component>(component: P) => P,
): Promise<Daemon['reload']> {
  const { listen, maxLoops, stateDirectory } = options;
  let settings = await readSettings(options, log);
  const { cluster, policy, authenticator } = settings;
  const nodeName = cluster.self.name;
  // Components are closed in reverse order of registration.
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
    perform: (effect) => perform(effect),
    readLocks: createLockReader(options.procfs),
    routeOf: (node) => network.routeOf(node),
    onIdleEnd: () => sampleSoon(),
  });
  const sampleSoon = createSampler(engine, measurer, gpuMonitor, readMountSupport);
  const perform = (effect: Effect): void => {
    if (effect.type === 'send') network.send(effect.to, effect.bytes);
    else controlSocket.reply(effect.client, effect.reply);
  };

  const endpoints = { port: options.udpPort, listen, socketPath };
  const { network, peers } = await openGossip(endpoints, engine, () => settings, log);
  register(network);
  const controlSocket: ControlSocket = register(
    await openControlSocket(socketPath, {
      onOpen: (client) => engine.dispatch({ type: 'client-opened', client }),
      onRequest: (client, request) => engine.dispatch({ type: 'request', client, request }),
      onClose: (client) => engine.dispatch({ type: 'client-closed', client }),
      describe: () => describeDaemon(options, settings),
    }),
  );
  peers.configure();
  register(await openStatusPort(options, engine));
  register(await openBestPort(options, engine));
  const identity = { self: nodeName, version: DSH_VERSION, isSingleUser: isSingleUser(socketPath) };
  register(await startHttp({ options, engine, ...identity }, log));

  sampleSoon();
  pidFile.write();
  register(epochFile.persist());
  log(`started: ${describeSettings(options, settings)}`);

  return async () => {
    const reloaded = await readSettings(options, log).catch((error: Error) => error);
    if (reloaded instanceof Error) {
      return log(`${reloaded.message}; keeping the old cluster and keys`);
    }
    settings = reloaded;
    peers.configure();
    log(`reloaded the cluster file and keys: ${describeSettings(options, settings)}`);
  };
}

/** Opens the network, and the component that tells it and the core who the peers are. */
async function openGossip(
  endpoints: { port: number; listen: string | undefined; socketPath: string },
  engine: Engine,
  getSettings: () => Settings,
  log: Log,
): Promise<{ network: Network; peers: PeerTracker }> {
  const runId = randomInt(1, 2 ** 48);
  const getHandshakeContext = (): HandshakeContext => {
    const { cluster, authenticator } = getSettings();
    return { self: cluster.self.id, authenticator, runId, nowMs: performance.now() };
  };
  const network: Network = await openNetwork({
    ...endpoints,
    self: getSettings().cluster.self.id,
    getHandshakeContext,
    onPacket: engine.receive,
    onOpen: (node) => engine.dispatch({ type: 'route-opened', node }),
    onDescription: (handshake, source) => peers.discoverer.receive(handshake, source),
    onSeen: (node) => peers.discoverer.markSeen(node),
  });
  const peers = trackPeers({ engine, network, log, getSettings, getHandshakeContext });
  return { network, peers };
}

/** How often to sample the kernel's run queue. A one-second average consists of five samples. */
const SAMPLE_INTERVAL_MS = 200;
/**
 * The sampling interval while the daemon is idle: it has no unfinished jobs and no recent placement
 * requests.
 */
const IDLE_SAMPLE_INTERVAL_MS = 1000;

/**
 * Samples the local node's load periodically. Samples are less frequent while the daemon is idle,
 * because sampling accounts for most of an idle daemon's CPU use.
 *
 * @returns A function that schedules the next sample after the short interval. Call it at startup,
 *   and when an idle period ends.
 */
function createSampler(
  engine: Engine,
  measurer: Measurer,
  gpuMonitor: GpuMonitor,
  readMountSupport: () => MountSupport,
): () => void {
  let timer: NodeJS.Timeout | undefined;

  function schedule(ms: number): void {
    clearTimeout(timer);
    timer = setTimeout(sample, ms);
  }

  function sample(): void {
    const measurement = {
      ...measurer.sample(),
      gpus: gpuMonitor.read(),
      mountSupport: readMountSupport(),
      isDrained: hasActiveDrainFile(),
    };
    engine.dispatch({ type: 'measured', measurement, clockMs: Date.now() });
    schedule(engine.needsCurrentLoad() ? SAMPLE_INTERVAL_MS : IDLE_SAMPLE_INTERVAL_MS);
  }

  return () => schedule(SAMPLE_INTERVAL_MS);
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
