/**
 * The workloads by name: which nodes there are, and which jobs arrive where and when. Loads are
 * shares of all CPUs. The number of jobs is limited, so that a run is short.
 */
import type { JobSpec } from '../host.ts';
import type { NetworkRules } from '../network.ts';
import { boundedPareto, exponential, type Random } from '../random.ts';
import type { NodeSpec, World } from '../world.ts';

interface Arrival {
  readonly atMs: number;
  /** Index of the node on which dsh is called. */
  readonly caller: number;
  readonly job: JobSpec;
}

export interface Workload {
  readonly name: string;
  readonly title: string;
  readonly nodes: readonly NodeSpec[];
  /** `makespan`: for bursts, the time until the last job ends. */
  readonly measure: 'slowdown' | 'makespan';
  /** Ordered by time. */
  arrivals(random: Random): Arrival[];
  readonly network?: Partial<NetworkRules>;
  /** Other events during the run, from its start. */
  disturb?(world: World, random: Random): void;
}

/** After this time tables are full and averages are stable. */
const WARM_UP_MS = 5000;
const GIBIBYTE = 2 ** 30;

export function equalNodes(count: number, cpus: number): NodeSpec[] {
  return Array.from({ length: count }, () => ({ cpus, speed: 1, totalBytes: 16 * GIBIBYTE }));
}

export function plainJob(workMs: number): JobSpec {
  return { workMs, threads: 1, memoryBytes: 0 };
}

function capacityOf(nodes: readonly NodeSpec[]): number {
  return nodes.reduce((sum, { cpus, speed }) => sum + cpus * speed, 0);
}

/** `perSecond` jobs from `drawJob`, at random times and evenly over all nodes. */
export function poissonArrivals(
  random: Random,
  nodes: number,
  perSecond: number,
  count: number,
  drawJob: (random: Random) => JobSpec,
): Arrival[] {
  let atMs = WARM_UP_MS;
  return Array.from({ length: count }, () => {
    atMs += exponential(random, 1000 / perSecond);
    return { atMs, caller: Math.floor(random() * nodes), job: drawJob(random) };
  });
}

export const workloads: readonly Workload[] = [
  steady('A', equalNodes(16, 4), 2000, 0.7, 4000),
  steady('B', equalNodes(16, 4), 10_000, 0.8, 2000),
  steady('D', equalNodes(64, 4), 2000, 0.8, 6000),
  steady('G', equalNodes(16, 4), 2000, 0.9, 5000),
  steady('H', equalNodes(16, 4), 60_000, 0.8, 1200),
  steady('J', equalNodes(16, 1), 2000, 0.7, 3000),
  burst('W2', 'for-loop of one caller, 16x4', 1),
  burst('W3', 'all 16 nodes at once, 16x4', 16),
  steady('F', mixedNodes(2, 16, 1), 5000, 0.8, 4000),
  steady('W4', mixedNodes(4, 4, 2), 2000, 0.7, 4000),
  steady('W5', equalNodes(16, 4), 2000, 0.7, 4000, boundedPareto),
  antagonist(),
  memoryHungry(),
  mixedJobs(),
  ...faultWorkloads(steady('A', equalNodes(16, 4), 2000, 0.7, 4000)),
];

function steady(
  name: string,
  nodes: readonly NodeSpec[],
  meanMs: number,
  load: number,
  count: number,
  draw = exponential,
): Workload {
  const jobsPerSecond = (load * capacityOf(nodes) * 1000) / meanMs;
  const sizes = [...new Set(nodes.map(({ cpus }) => cpus))].join('/');
  const speeds = new Set(nodes.map(({ speed }) => speed)).size > 1 ? ', speeds 1/2' : '';
  const shape = draw === exponential ? '' : ' Pareto';
  return {
    name,
    title: `${nodes.length}x${sizes}${speeds}, ${meanMs / 1000} s${shape}, load ${load}`,
    nodes,
    measure: 'slowdown',
    arrivals: (random) =>
      poissonArrivals(random, nodes.length, jobsPerSecond, count, () =>
        plainJob(draw(random, meanMs)),
      ),
  };
}

/** As many jobs as CPUs; each caller starts one every 10 ms. */
function burst(name: string, title: string, callers: number): Workload {
  const nodes = equalNodes(16, 4);
  const count = capacityOf(nodes);
  return {
    name,
    title: `${title}, ${count} jobs of 5 s`,
    nodes,
    measure: 'makespan',
    arrivals(random) {
      const first = Math.floor(random() * nodes.length);
      const arrivals = Array.from({ length: count }, (_, index) => ({
        atMs: WARM_UP_MS + Math.floor(index / callers) * 10,
        caller: (first + (index % callers)) % nodes.length,
        job: plainJob(exponential(random, 5000)),
      }));
      return arrivals;
    },
  };
}

function mixedNodes(smallCpus: number, largeCpus: number, largeSpeed: number): NodeSpec[] {
  return Array.from({ length: 16 }, (_, index) => {
    const large = index % 2 === 1;
    const totalBytes = 16 * GIBIBYTE;
    return large
      ? { cpus: largeCpus, speed: largeSpeed, totalBytes }
      : { cpus: smallCpus, speed: 1, totalBytes };
  });
}

/** Every half minute, other people's work takes all CPUs of three nodes for half a minute. */
function antagonist(): Workload {
  const nodes = equalNodes(16, 4);
  const periodMs = 30_000;
  return {
    ...steady('W6', nodes, 2000, 0.5, 3000),
    title: '16x4, 2 s, load 0.5, others take 3 nodes for 30 s each',
    disturb({ agenda, nodes: all }, random) {
      const next = (): void => {
        for (let count = 0; count < 3; count += 1) {
          const { machine } = all[Math.floor(random() * all.length)]!;
          const foreign = { workMs: Infinity, threads: 4, memoryBytes: 0 };
          const run = machine.start(foreign, () => {});
          agenda.after(periodMs, () => machine.kill(run));
        }
        agenda.after(periodMs, next);
      };
      agenda.at(WARM_UP_MS, next);
    },
  };
}

/** One job in ten needs a quarter of a node's memory, and says so. */
function memoryHungry(): Workload {
  const nodes = equalNodes(16, 16);
  const jobsPerSecond = (0.7 * capacityOf(nodes)) / 5;
  return {
    ...steady('W7', nodes, 5000, 0.7, 4000),
    title: '16x16, 5 s, load 0.7, 1 in 10 takes 1/4 of the memory and says so',
    arrivals: (random) =>
      poissonArrivals(random, nodes.length, jobsPerSecond, 4000, () => {
        const memoryBytes = random() < 0.1 ? nodes[0]!.totalBytes / 4 : 0;
        return { ...plainJob(exponential(random, 5000)), memoryBytes };
      }),
  };
}

/** Out of ten jobs, seven compute, two mostly sleep, and one has eight threads. */
function mixedJobs(): Workload {
  const nodes = equalNodes(16, 8);
  const meanMs = 4000;
  const jobsPerSecond = (0.6 * capacityOf(nodes) * 1000) / meanMs;
  const draw = (random: Random): JobSpec => {
    const job = plainJob(exponential(random, meanMs));
    const kind = random();
    if (kind < 0.7) return job;
    if (kind < 0.9) return { ...job, rest: { burstMs: 100, sleepMs: 300 } };
    return { ...job, threads: 8 };
  };
  return {
    ...steady('W8', nodes, meanMs, 0.6, 4000),
    title: '16x8, 4 s of CPU, load 0.6, sleepers and jobs of 8 threads',
    arrivals: (random) => poissonArrivals(random, nodes.length, jobsPerSecond, 4000, draw),
  };
}

function faultWorkloads(base: Workload): Workload[] {
  const under = (name: string, what: string, rest: Partial<Workload>): Workload => ({
    ...base,
    name,
    title: `${base.title}, ${what}`,
    ...rest,
  });
  return [
    under('L10', '10 % loss', { network: { loss: 0.1 } }),
    under('L30', '30 % loss', { network: { loss: 0.3 } }),
    under('S', '10 % of the daemons held up for 2 s', { disturb: stallDaemons }),
    under('C', '1 % of the nodes die each second, for 10 s', { disturb: crashNodes }),
    under('P', 'the network in two halves for 5 s in 20', { disturb: partNetwork }),
  ];
}

/** At any time one daemon in ten is stalled; every two seconds others are. */
function stallDaemons(world: World, random: Random): void {
  const share = 0.1;
  repeat(world, 2000, () => {
    for (const { daemon } of world.nodes) if (random() < share) daemon.stall(2000);
  });
}

function crashNodes(world: World, random: Random): void {
  const { agenda, nodes } = world;
  repeat(world, 1000, () => {
    for (const { index } of nodes) {
      if (random() >= 0.01) continue;
      world.crash(index);
      agenda.after(10_000, () => world.boot(index));
    }
  });
}

function partNetwork(world: World, random: Random): void {
  const { agenda, network, nodes } = world;
  repeat(world, 20_000, () => {
    const side = nodes.map(() => random() < 0.5);
    for (const from of nodes) {
      for (const to of nodes) {
        if (side[from.index] !== side[to.index]) network.cut(from.index, to.index);
      }
    }
    agenda.after(5000, () => network.mendAll());
  });
}

function repeat({ agenda }: World, periodMs: number, act: () => void): void {
  const turn = (): void => {
    act();
    agenda.after(periodMs, turn);
  };
  agenda.at(WARM_UP_MS, turn);
}
