/** The whole simulated cluster: nodes, each with a machine and a daemon, and the network. */
import { type ClusterNode, createRoster, plainNode } from '../../src/core/cluster/cluster.ts';
import type { Measurement } from '../../src/core/daemon-state.ts';
import type { OwnGpu } from '../../src/core/gpus.ts';
import { type Agenda, createAgenda } from './clock.ts';
import * as shippedCore from './core.ts';
import { type Core, createDaemon, type Daemon, type StepObserver } from './daemon.ts';
import {
  calmNetwork,
  createAuthenticator,
  createNetwork,
  type Datagram,
  type Network,
  type NetworkRules,
} from './network.ts';
import { createKernel, createMachine, type Machine, type MachineSpec, SAMPLE_MS } from './host.ts';
import { createRandom, type Random } from './random.ts';

export interface NodeSpec extends MachineSpec {
  readonly loadWeight?: number;
  /** How many GPUs it has; default: none. */
  readonly gpus?: number;
}

interface WorldOptions {
  readonly seed: number;
  readonly nodes: readonly NodeSpec[];
  readonly core?: Core;
  readonly network?: Partial<NetworkRules>;
  /** Packets are authenticated with a key. */
  readonly isSealed?: boolean;
  /** False: no daemon runs, for rules that need none. */
  readonly hasDaemons?: boolean;
  /** False: loads are never read, for suites that only look at how records spread. */
  readonly samples?: boolean;
}

export interface WorldNode {
  readonly index: number;
  readonly node: ClusterNode;
  readonly spec: NodeSpec;
  readonly machine: Machine;
  readonly daemon: Daemon;
  /** The ids of GPUs that jobs hold. */
  readonly locks: Set<string>;
  /** When the machine died; undefined: it runs. */
  downSinceMs: number | undefined;
}

export interface World {
  readonly agenda: Agenda;
  readonly network: Network;
  readonly nodes: readonly WorldNode[];
  readonly core: Core;
  random(name: string): Random;
  indexOf(id: number): number;
  /** The machine loses power: its jobs, callers and daemon are gone. */
  crash(index: number): void;
  boot(index: number): void;
  /** The observer is called after each step of every daemon. */
  observe(observer: StepObserver): void;
  /** Delivers an attacker's packet at once; `onAttack` may compare the state before and after. */
  attack(datagram: Datagram): void;
  onAttack: ((node: WorldNode, datagram: Datagram, handOver: () => void) => void) | undefined;
}

export function createWorld(options: WorldOptions): World {
  const { seed, core = shippedCore, hasDaemons = true, samples = true } = options;
  const agenda = createAgenda();
  const random = (name: string): Random => createRandom(seed, name);
  const members = options.nodes.map((spec, index) => memberOf(spec, index));
  const indices = new Map(members.map(({ id }, index) => [id, index]));
  const roster = createRoster(members);
  const rules = { ...calmNetwork, ...options.network };
  const network = createNetwork(agenda, random('network'), rules, deliver);

  const nodes = options.nodes.map((spec, index): WorldNode => {
    const machine = createMachine(agenda, spec);
    const kernel = createKernel(machine, random(`kernel ${index}`)());
    const locks = new Set<string>();
    const daemon = createNodeDaemon(index, () => {
      const measurement = kernel.sample();
      return spec.gpus ? { ...measurement, gpus: listGpus(index, spec.gpus, locks) } : measurement;
    });
    const node = members[index]!;
    return { index, node, spec, machine, daemon, locks, downSinceMs: undefined };
  });

  function createNodeDaemon(index: number, sample: () => Measurement): Daemon {
    const own = random(`daemon ${index}`);
    return createDaemon({
      core,
      agenda,
      // Monotonic clocks start at an arbitrary value.
      clockOffsetMs: Math.floor(own() * 1e8),
      random: own,
      // All nodes share one roster, since tables take most of the memory of a large cluster.
      cluster: { self: members[index]!, peers: [], roster },
      authenticator: options.isSealed ? createAuthenticator(seed) : undefined,
      sample,
      send: (to, bytes) => network.send(index, indices.get(to)!, bytes),
    });
  }

  function deliver({ from, to, bytes }: Datagram): void {
    const node = nodes[to]!;
    if (node.downSinceMs === undefined) node.daemon.datagram(members[from]?.id, bytes);
  }

  function keepSampling(node: WorldNode): void {
    if (node.downSinceMs === undefined) node.daemon.measure();
    agenda.after(SAMPLE_MS, () => keepSampling(node));
  }

  for (const node of hasDaemons ? nodes : []) {
    const phase = createRandom(seed, `start ${node.index}`)();
    // Daemons start at different times within a tick, so that their ticks are spread.
    agenda.at(phase * 1500, () => node.daemon.start());
    if (samples) agenda.at(phase * 1500 + phase * SAMPLE_MS, () => keepSampling(node));
  }

  const world: World = {
    agenda,
    network,
    nodes,
    onAttack: undefined,
    core,
    random,
    indexOf: (id) => indices.get(id)!,
    crash: (index) => turnOff(nodes[index]!, agenda.nowMs()),
    boot: (index) => turnOn(nodes[index]!),
    observe(observer) {
      for (const { daemon } of nodes) daemon.observe = observer;
    },
    attack(datagram) {
      const node = nodes[datagram.to]!;
      if (world.onAttack) world.onAttack(node, datagram, () => deliver(datagram));
      else deliver(datagram);
    },
  };
  return world;
}

function turnOff(node: WorldNode, nowMs: number): void {
  if (node.downSinceMs !== undefined) return;
  node.downSinceMs = nowMs;
  node.machine.killAll();
  node.locks.clear();
  node.daemon.kill();
}

function turnOn(node: WorldNode): void {
  if (node.downSinceMs === undefined) return;
  node.downSinceMs = undefined;
  node.daemon.start();
}

function listGpus(node: number, count: number, locks: ReadonlySet<string>): OwnGpu[] {
  return Array.from({ length: count }, (_, index) => {
    const id = `n${node}-${index}`;
    const state = locks.has(id) ? 'taken' : 'free';
    return {
      index,
      id,
      kind: 'nvidia',
      model: '',
      totalBytes: 2 ** 35,
      usedBytes: 0,
      partBytes: 0,
      outsideBytes: 0,
      heldSeconds: 0,
      state,
      user: '',
    };
  });
}

function memberOf(spec: NodeSpec, index: number): ClusterNode {
  return { ...plainNode(`n${index}`), speed: spec.speed, loadWeight: spec.loadWeight ?? 1 };
}
