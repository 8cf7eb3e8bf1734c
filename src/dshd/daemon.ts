/** Assembles the daemon: which parts it opens, in which order, and how they are connected. */
import type { Effect } from '../core/daemon-state.ts';
import type { NodeView } from '../core/wire/control.ts';
import { encodeVersion } from '../core/wire/packet.ts';
import { formatStatusLine } from '../core/wire/status-line.ts';
import { noWishes } from '../core/wire/constraints.ts';
import { isDrained } from '../system/drain-file.ts';
import { createAddressBook } from './address-resolver.ts';
import { createPidFile } from './daemonize.ts';
import { openEpoch } from './clock.ts';
import { createEngine, type Engine } from './engine.ts';
import { type GpuWatcher, watchGpus } from './gpu-monitor.ts';
import { startHttp } from './http/server.ts';
import { type LocalSocket, openLocalSocket } from './control-socket.ts';
import type { Log } from './log.ts';
import { createMeasurer, type Measurer } from './measure.ts';
import { type Network, openNetwork } from './network.ts';
import type { DshdOptions } from './options.ts';
import {
  describeDaemon,
  describeSettings,
  describeUntrusted,
  readSettings,
  type Settings,
} from './settings.ts';
import { openTcpPort } from './tcp-ports.ts';

declare const DSH_VERSION: string;

export interface Daemon {
  /** Reads the cluster file and the keys again. If they are invalid, logs that and keeps the old ones. */
  reload(): Promise<void>;
  close(): void;
}

interface Part {
  close(): void;
}

/** Starts everything. If a part fails, closes the others and throws an Error of one line. */
export async function runDaemon(
  options: DshdOptions,
  socketPath: string,
  log: Log,
): Promise<Daemon> {
  const parts: Part[] = [];
  const close = (): void => {
    for (const part of parts.splice(0).toReversed()) part.close();
  };
  try {
    const reload = await assemble(options, socketPath, log, (part) => {
      parts.push(part);
      return part;
    });
    return { reload, close };
  } catch (error) {
    close();
    throw error;
  }
}

async function assemble(
  options: DshdOptions,
  socketPath: string,
  log: Log,
  keep: <P extends Part>(part: P) => P,
): Promise<Daemon['reload']> {
  const { listen, maxLoops, stateDirectory } = options;
  let settings = await readSettings(options, log);
  const { cluster, policy, authenticator } = settings;
  const self = cluster.self.name;
  // What is kept first is closed last.
  const pidFile = keep(createPidFile(options.pidFile));
  const measurer = createMeasurer(options);
  const gpus = keep(watchGpus(options));
  const epochFile = openEpoch({ stateDirectory, socketPath, nodeName: self }, log);

  const engine = keep(
    createEngine({
      cluster,
      policy,
      authenticator,
      maxLoops,
      version: encodeVersion(DSH_VERSION),
      epoch: epochFile.epoch,
      clockMs: Date.now(),
      measurement: measurer.sample(),
      perform: (effect) => perform(effect),
      routeOf: (node) => network.routeOf(node),
      onUse: () => sampling.hurry(),
    }),
  );
  const sampling = keep(createSampling(engine, measurer, gpus));
  const perform = (effect: Effect): void => {
    if (effect.type === 'send') network.send(effect.to, effect.bytes);
    else localSocket.reply(effect.client, effect.reply);
  };

  const onOpen = (node: number): void => engine.feed({ type: 'route-opened', node });
  const ends = { port: options.udpPort, listen, socketPath, self: cluster.self.id };
  const network: Network = keep(await openNetwork({ ...ends, onPacket: engine.receive, onOpen }));
  const localSocket: LocalSocket = keep(
    await openLocalSocket(socketPath, {
      onOpen: (client) => engine.feed({ type: 'client-opened', client }),
      onRequest: (client, request) => engine.feed({ type: 'request', client, request }),
      onClose: (client) => engine.feed({ type: 'client-closed', client }),
      describe: () => describeDaemon(options, settings),
    }),
  );
  const peers = keep(followPeers(network, log));
  peers.set(settings);
  // The first event triggers the first tick, which must reach all peers, so addresses are set
  // before it.
  engine.feed({ type: 'wakeup' });
  keep(await openStatusPort(options, engine));
  keep(await openBestPort(options, engine));
  keep(await startHttp({ options, engine, self, version: DSH_VERSION }, log));

  sampling.hurry();
  pidFile.write();
  keep(epochFile.keep());
  log(`started: ${describeSettings(options, settings)}`);

  return async () => {
    const read = await readSettings(options, log).catch((error: Error) => error);
    if (read instanceof Error) return log(`${read.message}; keeping the old cluster and keys`);
    settings = read;
    engine.feed({ type: 'configured', ...settings });
    peers.set(settings);
    log(`cluster file and keys read again: ${describeSettings(options, settings)}`);
  };
}

/** Tells the network who the peers are, and where. */
function followPeers(network: Network, log: Log): Part & { set(settings: Settings): void } {
  const addresses = createAddressBook({
    onChange: network.setAddresses,
    onUnresolved: (name) => log(`cannot resolve the name of node '${name}'; trying again`),
    onUntrusted: (names) => log(describeUntrusted(names)),
  });
  return {
    set({ cluster, keys, isOpen }) {
      // Without a key, any user of this machine could speak for a node through a tunnel.
      network.setPeers(keys.length > 0 ? cluster.peers : []);
      addresses.setNodes(cluster.peers, isOpen);
    },
    close: addresses.close,
  };
}

/** How often to read the run queue; the average of a second consists of five samples. */
const SAMPLE_MS = 200;
/** The interval while no client asks. Sampling is most of what an idle daemon does. */
const SAMPLE_IDLE_MS = 1000;

interface Sampling {
  /** Takes the next sample soon: at the start, or at the first request after a long pause. */
  hurry(): void;
  close(): void;
}

/** Uses a timer that fires only when needed, since wakeups are most of an idle daemon's work. */
function createSampling(engine: Engine, measurer: Measurer, gpus: GpuWatcher): Sampling {
  let timer: NodeJS.Timeout | undefined;

  function plan(ms: number): void {
    clearTimeout(timer);
    timer = setTimeout(sample, ms);
  }

  function sample(): void {
    const measurement = { ...measurer.sample(), gpus: gpus.read(), isDrained: isDrained() };
    engine.feed({ type: 'measured', measurement, clockMs: Date.now() });
    plan(engine.isInUse() ? SAMPLE_MS : SAMPLE_IDLE_MS);
  }

  return { hurry: () => plan(SAMPLE_MS), close: () => clearTimeout(timer) };
}

function openStatusPort({ statusPort: port, listen }: DshdOptions, engine: Engine): Promise<Part> {
  const text = (): string => engine.knownNodes().map(statusLine).join('');
  return openTcpPort({ port, listen, option: '--status-port', text });
}

/** The answer is empty if no node can be chosen. */
function openBestPort({ bestPort: port, listen }: DshdOptions, engine: Engine): Promise<Part> {
  const text = (): string => {
    const reply = engine.ask({ op: 'best', wishes: noWishes });
    return reply.op === 'best' ? statusLine(reply.node) : '';
  };
  return openTcpPort({ port, listen, option: '--best-port', text });
}

function statusLine(node: NodeView): string {
  return `${formatStatusLine(node)}\n`;
}
