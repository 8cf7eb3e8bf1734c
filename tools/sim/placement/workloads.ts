/**
 * Defines the named workloads of the placement suite: their nodes, and when and where jobs arrive.
 * In this file, _load_ is the fraction of the cluster's CPU capacity that the jobs use. Job counts
 * are limited to keep runs short.
 */
import type { JobSpec } from '../host.ts';
import type { NetworkConditions } from '../network.ts';
import { boundedPareto, exponential, type Random } from '../random.ts';
import type { NodeSpec, World } from '../world.ts';

interface Arrival {
  readonly atMs: number;
  /** Index of the node from which the job is submitted. */
  readonly submittingNode: number;
  readonly job: JobSpec;
}

/** A cluster and a stream of jobs. */
export interface Workload {
  readonly name: string;
  readonly title: string;
  readonly nodes: readonly NodeSpec[];
  /**
   * The primary metric. `slowdown` compares a job's run time with its time alone on the fastest
   * node. `makespan` is the time until the last job finishes, and suits jobs that all arrive in one
   * burst.
   */
  readonly metric: 'slowdown' | 'makespan';
  /** Returns the job arrivals, sorted by time. */
  arrivals(random: Random): Arrival[];
  readonly network?: Partial<NetworkConditions>;
  /** Schedules additional events, such as faults, at the start of the run. */
  scheduleDisturbances?(world: World, random: Random): void;
}

/**
 * The time after which every daemon has load reports from its peers, and load averages are stable.
 */
const WARM_UP_MS = 5000;
const GIBIBYTE = 2 ** 30;

/** Returns `count` identical nodes with 16 GiB of memory each. */
export function identicalNodes(count: number, cpus: number): NodeSpec[] {
  return Array.from({ length: count }, () => ({ cpus, speed: 1, totalBytes: 16 * GIBIBYTE }));
}

/** Returns a single-threaded, CPU-bound job that uses no memory. */
export function cpuBoundJob(workMs: number): JobSpec {
  return { workMs, threads: 1, memoryBytes: 0 };
}

function capacityOf(nodes: readonly NodeSpec[]): number {
  return nodes.reduce((sum, { cpus, speed }) => sum + cpus * speed, 0);
}

/**
 * Returns `count` jobs from `drawJob` that arrive as a Poisson process with the rate `perSecond`,
 * from uniformly random nodes.
 */
export function poissonArrivals(
  random: Random,
  nodeCount: number,
  perSecond: number,
  count: number,
  drawJob: (random: Random) => JobSpec,
): Arrival[] {
  let atMs = WARM_UP_MS;
  return Array.from({ length: count }, () => {
    atMs += exponential(random, 1000 / perSecond);
    return { atMs, submittingNode: Math.floor(random() * nodeCount), job: drawJob(random) };
  });
}

/** All workloads, selectable by name with `--workloads`. */
export const workloads: readonly Workload[] = [
  steadyWorkload('short-jobs', identicalNodes(16, 4), 2000, 0.7, 4000),
  steadyWorkload('medium-jobs', identicalNodes(16, 4), 10_000, 0.8, 2000),
  steadyWorkload('many-nodes', identicalNodes(64, 4), 2000, 0.8, 6000),
  steadyWorkload('high-load', identicalNodes(16, 4), 2000, 0.9, 5000),
  steadyWorkload('long-jobs', identicalNodes(16, 4), 60_000, 0.8, 1200),
  steadyWorkload('single-cpu-nodes', identicalNodes(16, 1), 2000, 0.7, 3000),
  burstWorkload('burst-from-one-node', '16 nodes of 4 CPUs, submitted by a shell loop', 1),
  burstWorkload('burst-from-all-nodes', '16 nodes of 4 CPUs, all submitting at once', 16),
  steadyWorkload('mixed-cpu-counts', mixedNodes(2, 16, 1), 5000, 0.8, 4000),
  steadyWorkload('mixed-speeds', mixedNodes(4, 4, 2), 2000, 0.7, 4000),
  steadyWorkload('heavy-tailed-jobs', identicalNodes(16, 4), 2000, 0.7, 4000, boundedPareto),
  externalLoadWorkload(),
  memoryHungryWorkload(),
  mixedJobsWorkload(),
  ...[0.15, 0.5, 0.8].flatMap(unequalWorkloads),
  ...faultWorkloads(steadyWorkload('short-jobs', identicalNodes(16, 4), 2000, 0.7, 4000)),
];

/**
 * Returns a workload of `count` CPU-bound jobs that arrive at a constant average rate.
 *
 * @param meanMs The mean CPU time of a job.
 * @param load The fraction of the cluster's CPU capacity that the jobs use.
 * @param draw The distribution of the jobs' CPU times.
 */
function steadyWorkload(
  name: string,
  nodes: readonly NodeSpec[],
  meanMs: number,
  load: number,
  count: number,
  draw = exponential,
): Workload {
  const jobsPerSecond = (load * capacityOf(nodes) * 1000) / meanMs;
  const cpuCounts = [...new Set(nodes.map(({ cpus }) => cpus))].join(' or ');
  const speeds = new Set(nodes.map(({ speed }) => speed)).size > 1 ? ', unequal speeds' : '';
  const shape = draw === exponential ? '' : ' (Pareto distribution)';
  return {
    name,
    title: `${nodes.length} nodes of ${cpuCounts} CPUs${speeds}, jobs of ${meanMs / 1000} s${shape}, load ${load}`,
    nodes,
    metric: 'slowdown',
    arrivals: (random) =>
      poissonArrivals(random, nodes.length, jobsPerSecond, count, () =>
        cpuBoundJob(draw(random, meanMs)),
      ),
  };
}

/**
 * Returns a burst workload with as many jobs as the cluster has CPUs. The jobs come from
 * `submitterCount` nodes, each of which submits one job every 10 ms.
 */
function burstWorkload(name: string, title: string, submitterCount: number): Workload {
  const nodes = identicalNodes(16, 4);
  const count = capacityOf(nodes);
  return {
    name,
    title: `${title}, ${count} jobs of 5 s`,
    nodes,
    metric: 'makespan',
    arrivals(random) {
      const first = Math.floor(random() * nodes.length);
      const arrivals = Array.from({ length: count }, (_, index) => ({
        atMs: WARM_UP_MS + Math.floor(index / submitterCount) * 10,
        submittingNode: (first + (index % submitterCount)) % nodes.length,
        job: cpuBoundJob(exponential(random, 5000)),
      }));
      return arrivals;
    },
  };
}

/** Returns 16 nodes, alternately small and large. The small nodes have speed 1. */
function mixedNodes(smallCpus: number, largeCpus: number, largeSpeed: number): NodeSpec[] {
  return Array.from({ length: 16 }, (_, index) => {
    const large = index % 2 === 1;
    const totalBytes = 16 * GIBIBYTE;
    return large
      ? { cpus: largeCpus, speed: largeSpeed, totalBytes }
      : { cpus: smallCpus, speed: 1, totalBytes };
  });
}

/**
 * Returns a workload in which processes outside dsh occupy all CPUs of three random nodes. The
 * nodes are chosen again every 30 s.
 */
function externalLoadWorkload(): Workload {
  const nodes = identicalNodes(16, 4);
  const periodMs = 30_000;
  return {
    ...steadyWorkload('external-load', nodes, 2000, 0.5, 3000),
    title: '16 nodes of 4 CPUs, jobs of 2 s, load 0.5, external load on 3 nodes for 30 s at a time',
    scheduleDisturbances({ clock, nodes: all }, random) {
      const occupyRandomNodes = (): void => {
        for (let count = 0; count < 3; count += 1) {
          const { host } = all[Math.floor(random() * all.length)]!;
          const externalJob = { workMs: Infinity, threads: 4, memoryBytes: 0 };
          const run = host.start(externalJob, () => {});
          clock.after(periodMs, () => host.kill(run));
        }
        clock.after(periodMs, occupyRandomNodes);
      };
      clock.at(WARM_UP_MS, occupyRandomNodes);
    },
  };
}

/**
 * Returns a workload in which one job in ten uses a quarter of a node's memory, and requests that
 * much as `--mem` would.
 */
function memoryHungryWorkload(): Workload {
  const nodes = identicalNodes(16, 16);
  const jobsPerSecond = (0.7 * capacityOf(nodes)) / 5;
  return {
    ...steadyWorkload('memory-hungry-jobs', nodes, 5000, 0.7, 4000),
    title:
      "16 nodes of 16 CPUs, jobs of 5 s, load 0.7, 1 job in 10 reserves 1/4 of a node's memory",
    arrivals: (random) =>
      poissonArrivals(random, nodes.length, jobsPerSecond, 4000, () => {
        const memoryBytes = random() < 0.1 ? nodes[0]!.totalBytes / 4 : 0;
        return { ...cpuBoundJob(exponential(random, 5000)), memoryBytes };
      }),
  };
}

/**
 * Returns a workload in which 70% of jobs are CPU-bound, 20% mostly sleep, and 10% have eight
 * threads.
 */
function mixedJobsWorkload(): Workload {
  const nodes = identicalNodes(16, 8);
  const meanMs = 4000;
  const jobsPerSecond = (0.6 * capacityOf(nodes) * 1000) / meanMs;
  const draw = (random: Random): JobSpec => {
    const job = cpuBoundJob(exponential(random, meanMs));
    const kind = random();
    if (kind < 0.7) return job;
    if (kind < 0.9) return { ...job, dutyCycle: { burstMs: 100, sleepMs: 300 } };
    return { ...job, threads: 8 };
  };
  return {
    ...steadyWorkload('mixed-jobs', nodes, meanMs, 0.6, 4000),
    title: '16 nodes of 8 CPUs, jobs of 4 s, load 0.6, some mostly asleep and some with 8 threads',
    arrivals: (random) => poissonArrivals(random, nodes.length, jobsPerSecond, 4000, draw),
  };
}

/** Returns the workloads on unequal nodes. Their names end in the load, as a percentage. */
function unequalWorkloads(load: number): Workload[] {
  const node = (cpus: number, speed: number, gibibytes: number): NodeSpec => ({
    cpus,
    speed,
    totalBytes: gibibytes * GIBIBYTE,
  });
  const create = (
    name: string,
    nodes: readonly NodeSpec[],
    change = (arrival: Arrival) => arrival,
  ): Workload => {
    const base = steadyWorkload(`${name}-${100 * load}`, nodes, 10_000, load, 3000 * load);
    return { ...base, arrivals: (random) => base.arrivals(random).map(change) };
  };
  const changeJob = (fields: Partial<JobSpec>) => (arrival: Arrival) => ({
    ...arrival,
    job: { ...arrival.job, ...fields },
  });
  const allCombinations = [4, 16].flatMap((cpus) =>
    [1, 2].flatMap((speed) => [8, 64].map((gibibytes) => node(cpus, speed, gibibytes))),
  );
  const laptopAndServers = [node(4, 0.5, 8), node(8, 1.5, 32), node(16, 1, 64), node(32, 0.8, 256)];
  return [
    create('fast-small-nodes', [node(32, 1, 16), node(32, 1, 16), node(8, 2, 16), node(8, 2, 16)]),
    create(
      'independent-sizes',
      allCombinations,
      changeJob({ memoryBytes: GIBIBYTE / 4, isMemoryUndeclared: true }),
    ),
    create('idle-start', allCombinations, changeJob({ idleMs: 5000 })),
    {
      ...create('laptop', laptopAndServers, (arrival) => ({ ...arrival, submittingNode: 0 })),
      network: { linkRttsMs: [5] },
    },
  ];
}

/** Returns variants of `base` that each add one kind of fault, or slow links. */
function faultWorkloads(base: Workload): Workload[] {
  const variant = (name: string, description: string, overrides: Partial<Workload>): Workload => ({
    ...base,
    name,
    title: `${base.title}, ${description}`,
    ...overrides,
  });
  return [
    variant('light-packet-loss', '10 % packet loss', { network: { loss: 0.1 } }),
    variant('heavy-packet-loss', '30 % packet loss', { network: { loss: 0.3 } }),
    variant('daemon-stalls', '10 % of the daemons stalled for 2 s', {
      scheduleDisturbances: stallDaemons,
    }),
    variant('node-crashes', '1 % of the nodes crash each second and reboot 10 s later', {
      scheduleDisturbances: crashNodes,
    }),
    variant('network-partitions', 'network partitioned for 5 s in every 20 s', {
      scheduleDisturbances: partitionNetwork,
    }),
    variant('distant-submitter', 'all submitted from one node over a 30 ms link', {
      network: { linkRttsMs: [30] },
      arrivals: (random) => base.arrivals(random).map((each) => ({ ...each, submittingNode: 0 })),
    }),
    variant('distant-nodes', '30 ms between any two nodes', {
      network: { linkRttsMs: base.nodes.map(() => 15) },
    }),
    variant('one-distant-node', 'one node behind a 450 ms link', {
      network: { linkRttsMs: [450] },
    }),
  ];
}

/** Stalls a random 10% of the daemons, chosen again every two seconds. */
function stallDaemons(world: World, random: Random): void {
  const stalledFraction = 0.1;
  repeat(world, 2000, () => {
    for (const { daemon } of world.nodes) if (random() < stalledFraction) daemon.stall(2000);
  });
}

function crashNodes(world: World, random: Random): void {
  const { clock, nodes } = world;
  repeat(world, 1000, () => {
    for (const { index } of nodes) {
      if (random() >= 0.01) continue;
      world.crash(index);
      clock.after(10_000, () => world.boot(index));
    }
  });
}

function partitionNetwork(world: World, random: Random): void {
  const { clock, network, nodes } = world;
  repeat(world, 20_000, () => {
    const isOnFirstSide = nodes.map(() => random() < 0.5);
    for (const from of nodes) {
      for (const to of nodes) {
        if (isOnFirstSide[from.index] !== isOnFirstSide[to.index]) {
          network.cut(from.index, to.index);
        }
      }
    }
    clock.after(5000, () => network.restoreAll());
  });
}

function repeat({ clock }: World, periodMs: number, action: () => void): void {
  const runAndReschedule = (): void => {
    action();
    clock.after(periodMs, runAndReschedule);
  };
  clock.at(WARM_UP_MS, runAndReschedule);
}
