/**
 * Assembles a simulated cluster, called a world, from a virtual clock, a network, and nodes. Each
 * node has a daemon and a model of its hardware (`host.ts`).
 */
import { type ClusterNode, createRoster, defaultNode } from '../../src/core/cluster/cluster.ts';
import type { Measurement } from '../../src/core/state/daemon-state.ts';
import type { LocalGpu } from '../../src/core/gpus.ts';
import type { ResourceLock } from '../../src/core/state/resource-locks.ts';
import { type VirtualClock, createVirtualClock } from './clock.ts';
import * as unmodifiedCore from './core.ts';
import { type Core, createDaemon, type Daemon, type StepObserver } from './daemon.ts';
import {
  idleNetwork,
  createAuthenticator,
  createNetwork,
  type Datagram,
  type Network,
  type NetworkConditions,
} from './network.ts';
import { createKernel, createHost, type Host, type HostSpec, SAMPLE_MS } from './host.ts';
import { createRandom, type Random } from './random.ts';

/** The hardware and configuration of a simulated node. */
export interface NodeSpec extends HostSpec {
  readonly loadWeight?: number;
  /** The number of GPUs. The default is 0. */
  readonly gpus?: number;
}

interface WorldOptions {
  readonly seed: number;
  readonly nodes: readonly NodeSpec[];
  /** The daemon logic to run. The default is the unmodified `src/core`. */
  readonly core?: Core;
  readonly network?: Partial<NetworkConditions>;
  /** Whether packets are authenticated with a key. */
  readonly isAuthenticated?: boolean;
  /** Whether daemons are started. Some placement strategies need none. */
  readonly hasDaemons?: boolean;
  /**
   * Whether the daemons sample their load. Simulations that measure only how load reports spread
   * can do without.
   */
  readonly samplesLoad?: boolean;
}

/** A node of the simulated cluster. */
export interface WorldNode {
  readonly index: number;
  readonly node: ClusterNode;
  readonly spec: NodeSpec;
  readonly host: Host;
  readonly daemon: Daemon;
  /** The IDs of the GPUs that jobs have locked. */
  readonly lockedGpus: Set<string>;
  /** The resource locks that jobs hold, each with the time at which it was taken. */
  readonly resourceLocks: Map<Omit<ResourceLock, 'heldMs'>, number>;
  /** The time at which the node crashed, or undefined while it is up. */
  downSinceMs: number | undefined;
}

/** A simulated cluster. */
export interface World {
  readonly clock: VirtualClock;
  readonly network: Network;
  readonly nodes: readonly WorldNode[];
  readonly core: Core;
  /** Returns a new generator for the named stream of random numbers. */
  random(name: string): Random;
  /** Returns the index in `nodes` of the node with this node ID. */
  indexOf(id: number): number;
  /** Simulates a power failure, which kills the node's jobs and its daemon. */
  crash(index: number): void;
  boot(index: number): void;
  /** Sets the observer that is called each time that a daemon has handled an event. */
  setStepObserver(observer: StepObserver): void;
  /** Delivers an attacker's packet immediately. */
  attack(datagram: Datagram): void;
  /**
   * A hook that `attack` calls, if it is set, instead of delivering the packet. The hook delivers
   * the packet by calling `deliver`, so it can compare the daemon's state before and after.
   */
  onAttack: ((node: WorldNode, datagram: Datagram, deliver: () => void) => void) | undefined;
}

/** Creates a cluster whose daemons start during the first tick of virtual time. */
export function createWorld(options: WorldOptions): World {
  const { seed, core = unmodifiedCore, hasDaemons = true, samplesLoad = true } = options;
  const clock = createVirtualClock();
  const random = (name: string): Random => createRandom(seed, name);
  const members = options.nodes.map((spec, index) => createMember(spec, index));
  const indices = new Map(members.map(({ id }, index) => [id, index]));
  const roster = createRoster(members);
  const conditions = { ...idleNetwork, ...options.network };
  const network = createNetwork(clock, random('network'), conditions, deliver);

  const nodes = options.nodes.map((spec, index): WorldNode => {
    const host = createHost(clock, spec);
    const kernel = createKernel(host, random(`kernel ${index}`)());
    const lockedGpus = new Set<string>();
    const resourceLocks: WorldNode['resourceLocks'] = new Map();
    const daemon = createNodeDaemon(index, resourceLocks, () => {
      const measurement = kernel.sample();
      return spec.gpus
        ? { ...measurement, gpus: listGpus(index, spec.gpus, lockedGpus) }
        : measurement;
    });
    const node = members[index]!;
    return { index, node, spec, host, daemon, lockedGpus, resourceLocks, downSinceMs: undefined };
  });

  function createNodeDaemon(
    index: number,
    locks: WorldNode['resourceLocks'],
    sample: () => Measurement,
  ): Daemon {
    const daemonRandom = random(`daemon ${index}`);
    return createDaemon({
      core,
      clock,
      // Monotonic clocks start at an arbitrary value.
      clockOffsetMs: Math.floor(daemonRandom() * 1e8),
      random: daemonRandom,
      // All daemons share one roster (the list of members), because a copy for each would dominate
      // the memory use of a large simulation.
      cluster: { self: members[index]!, peers: [], roster },
      authenticator: options.isAuthenticated ? createAuthenticator(seed) : undefined,
      sample,
      readLocks: () =>
        [...locks].map(([lock, atMs]) => ({ ...lock, heldMs: clock.nowMs() - atMs })),
      send: (to, bytes) => network.send(index, indices.get(to)!, bytes),
    });
  }

  function deliver({ from, to, bytes }: Datagram): void {
    const node = nodes[to]!;
    if (node.downSinceMs === undefined) node.daemon.receive(members[from]?.id, bytes);
  }

  function samplePeriodically(node: WorldNode): void {
    if (node.downSinceMs === undefined) node.daemon.measure();
    clock.after(SAMPLE_MS, () => samplePeriodically(node));
  }

  for (const node of hasDaemons ? nodes : []) {
    const phase = createRandom(seed, `start ${node.index}`)();
    // Stagger the daemons' starts over one tick, so that their ticks are spread out.
    clock.at(phase * 1500, () => node.daemon.start());
    if (samplesLoad) clock.at(phase * 1500 + phase * SAMPLE_MS, () => samplePeriodically(node));
  }

  const world: World = {
    clock,
    network,
    nodes,
    onAttack: undefined,
    core,
    random,
    indexOf: (id) => indices.get(id)!,
    crash: (index) => crashNode(nodes[index]!, clock.nowMs()),
    boot: (index) => bootNode(nodes[index]!),
    setStepObserver(observer) {
      for (const { daemon } of nodes) daemon.onStep = observer;
    },
    attack(datagram) {
      const node = nodes[datagram.to]!;
      if (world.onAttack) world.onAttack(node, datagram, () => deliver(datagram));
      else deliver(datagram);
    },
  };
  return world;
}

function crashNode(node: WorldNode, nowMs: number): void {
  if (node.downSinceMs !== undefined) return;
  node.downSinceMs = nowMs;
  node.host.killAll();
  node.lockedGpus.clear();
  node.resourceLocks.clear();
  node.daemon.kill();
}

function bootNode(node: WorldNode): void {
  if (node.downSinceMs === undefined) return;
  node.downSinceMs = undefined;
  node.daemon.start();
}

function listGpus(node: number, count: number, lockedGpus: ReadonlySet<string>): LocalGpu[] {
  return Array.from({ length: count }, (_, index) => {
    const id = `n${node}-${index}`;
    const state = lockedGpus.has(id) ? 'allocated' : 'free';
    return {
      index,
      id,
      kind: 'nvidia',
      model: '',
      totalBytes: 2 ** 35,
      usedBytes: 0,
      reservedBytes: 0,
      externalBytes: 0,
      heldSeconds: 0,
      state,
      user: '',
    };
  });
}

function createMember(spec: NodeSpec, index: number): ClusterNode {
  return { ...defaultNode(`n${index}`), speed: spec.speed, loadWeight: spec.loadWeight ?? 1 };
}
