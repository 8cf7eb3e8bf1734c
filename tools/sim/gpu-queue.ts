/**
 * The `gpu-queue` suite. It compares how long jobs queue for GPUs under dsh and under an ideal
 * central queue that always knows which GPUs are free.
 */
import type { ControlReply } from '../../src/core/wire/control.ts';
import { defaultConstraints } from '../../src/core/wire/constraints.ts';
import { createVirtualClock } from './clock.ts';
import { AGENT_CLIENT_ID } from './daemon.ts';
import { listSeeds, type SimOptions } from './options.ts';
import { createRandom, exponential, pick, type Random } from './random.ts';
import { type Goal, meanOf, pairedRatios, type Row, createRow } from './report.ts';
import { createWorld, type World } from './world.ts';

const JOB_COUNT = 500;

/** Runs the suite and returns its result rows. */
export function runGpuQueueSuite(options: SimOptions, log: (line: string) => void): Row[] {
  return mixes.flatMap((mix) => {
    log(mix.title);
    return measureMix(mix, listSeeds(options));
  });
}

function measureMix(mix: Mix, seeds: readonly number[]): Row[] {
  const jobsBySeed = seeds.map((seed) => drawJobs(mix, JOB_COUNT, createRandom(seed, mix.title)));
  const dshRuns = seeds.map((seed, index) => runDsh(mix, jobsBySeed[index]!, seed));
  const fifoRuns = jobsBySeed.map((jobs) => runCentralQueue(mix, jobs, true));
  const overtakingRuns = jobsBySeed.map((jobs) => runCentralQueue(mix, jobs, false));
  const schedulers = [
    ['dsh', dshRuns],
    ['central queue', fifoRuns],
    ['central queue with overtaking', overtakingRuns],
  ] as const;
  const relativeToFifo = (metric: keyof QueueResult): number[] =>
    pairedRatios(
      dshRuns.map((run) => run[metric]),
      fifoRuns.map((run) => run[metric]),
    );
  const row = (name: string, unit: string, values: readonly number[], goal?: Goal): Row =>
    createRow('gpu-queue', `${mix.title}: ${name}`, unit, values, goal);
  return [
    ...schedulers.map(([scheduler, runs]) =>
      row(
        `mean wait, ${scheduler}`,
        's',
        runs.map(({ meanWaitMs }) => meanWaitMs / 1000),
      ),
    ),
    ...schedulers.map(([scheduler, runs]) =>
      row(
        `longest wait, ${scheduler}`,
        's',
        runs.map(({ longestWaitMs }) => longestWaitMs / 1000),
      ),
    ),
    row('mean wait relative to the central queue', 'x', relativeToFifo('meanWaitMs'), ['<=', 1.1]),
    row('GPU utilization relative to the central queue', 'x', relativeToFifo('utilization'), [
      '>=',
      0.98,
    ]),
  ];
}

/** A job and its time of submission. */
export interface GpuJob {
  readonly user?: string;
  readonly atMs: number;
  /** Index of the node from which the job is submitted. */
  readonly submittingNode: number;
  readonly gpus: number;
  readonly durationMs: number;
}

/** A GPU cluster and the mix of jobs that it receives. */
export interface Mix {
  /** The title of the mix. It also seeds the random numbers, so changing it changes the jobs. */
  readonly title: string;
  /** The number of GPUs on each node. */
  readonly nodes: readonly number[];
  /** The GPU time that the arriving jobs request, as a fraction of the cluster's GPU capacity. */
  readonly load: number;
  /** The job types, which are equally likely. */
  readonly kinds: readonly { readonly gpus: number; readonly seconds: number }[];
}

/** The job mixes that the suite simulates. */
export const mixes: readonly Mix[] = [
  {
    title: '8 nodes of 4 GPUs, jobs of one',
    nodes: Array<number>(8).fill(4),
    load: 0.95,
    kinds: [{ gpus: 1, seconds: 120 }],
  },
  {
    title: 'nodes of 2, 4 and 8 GPUs, jobs of 1 to 4',
    nodes: [2, 2, 2, 4, 4, 8],
    load: 0.85,
    kinds: [1, 1, 1, 2, 2, 4].map((gpus) => ({ gpus, seconds: 120 })),
  },
  {
    title: '6 nodes of 8 GPUs, short jobs of one beside long ones of 8',
    nodes: Array<number>(6).fill(8),
    load: 0.8,
    kinds: [...Array<number>(9).fill(1), 8].map((gpus) => ({
      gpus,
      seconds: gpus === 1 ? 60 : 600,
    })),
  },
];

/** The warm-up before the first job arrives, in which the daemons learn of each other's GPUs. */
export const WARM_UP_MS = 10_000;

/** Returns `count` jobs that arrive as a Poisson process, from uniformly random nodes. */
export function drawJobs({ nodes, load, kinds }: Mix, count: number, random: Random): GpuJob[] {
  const totalGpus = nodes.reduce((sum, gpus) => sum + gpus, 0);
  const meanGpuSeconds =
    kinds.reduce((sum, { gpus, seconds }) => sum + gpus * seconds, 0) / kinds.length;
  let atMs = WARM_UP_MS;
  return Array.from({ length: count }, () => {
    atMs += exponential(random, (1000 * meanGpuSeconds) / (load * totalGpus));
    const { gpus, seconds } = pick(random, kinds);
    const durationMs = exponential(random, seconds * 1000);
    return { atMs, submittingNode: Math.floor(random() * nodes.length), gpus, durationMs };
  });
}

const CPUS = 64;
const TOTAL_BYTES = 2 ** 38;
/** A limit on the simulated time. It is high enough that every run finishes first. */
const END_MS = 1e9;

/** Runs the jobs on simulated daemons, and returns their wait times and the GPU utilization. */
export function runDsh(mix: Mix, jobs: readonly GpuJob[], seed: number): QueueResult {
  return summarize(mix, jobs, simulateStarts(mix.nodes, jobs, seed));
}

/** Runs the jobs on simulated nodes with the given numbers of GPUs, until all jobs have started. */
export function simulateStarts(
  gpuCounts: readonly number[],
  jobs: readonly GpuJob[],
  seed: number,
): StartTimes {
  const nodes = gpuCounts.map((gpus) => ({ cpus: CPUS, speed: 1, totalBytes: TOTAL_BYTES, gpus }));
  const world = createWorld({ seed, nodes });
  const startTimes: StartTimes = new Map();
  for (const job of jobs) {
    world.clock.at(job.atMs, () =>
      submit(world, job, () => void startTimes.set(job, world.clock.nowMs())),
    );
  }
  world.clock.run(END_MS, () => startTimes.size === jobs.length);
  return startTimes;
}

function submit(world: World, job: GpuJob, onStart: () => void): void {
  const { daemon } = world.nodes[job.submittingNode]!;
  const constraints = {
    ...defaultConstraints,
    wait: { gpus: job.gpus, gpuMemoryBytes: 0, skipsCpuWait: true as const, waitedMs: 0 },
  };
  const label = { user: job.user ?? '', command: '' };
  daemon.requestNode(AGENT_CLIENT_ID, { op: 'place', constraints, label }, (reply) => {
    if (reply?.op !== 'placed') throw new Error(`not placed: ${JSON.stringify(reply)}`);
    onStart();
    holdGpus(world, job, reply);
  });
}

/** Holds a job's GPU locks until it finishes, as the runner does. */
function holdGpus(
  { clock, nodes }: World,
  { submittingNode, durationMs }: GpuJob,
  { job, node, gpus = [] }: Extract<ControlReply, { op: 'placed' }>,
): void {
  const { daemon } = nodes[submittingNode]!;
  const { lockedGpus: locks } = nodes.find((each) => each.node.name === node)!;
  for (const { id } of gpus) {
    if (locks.has(id)) throw new Error(`${id} was allocated twice`);
    locks.add(id);
  }
  daemon.send(AGENT_CLIENT_ID, { op: 'started', job });
  clock.after(durationMs, () => {
    for (const { id } of gpus) locks.delete(id);
    daemon.send(AGENT_CLIENT_ID, { op: 'finished', job });
  });
}

/**
 * Runs the jobs through an ideal central queue, and returns their wait times and the GPU
 * utilization.
 *
 * @param isStrictFifo True for strict FIFO order. If false, later jobs may overtake one that does
 *   not fit yet.
 */
export function runCentralQueue(
  mix: Mix,
  jobs: readonly GpuJob[],
  isStrictFifo: boolean,
): QueueResult {
  const clock = createVirtualClock();
  const freeGpus = [...mix.nodes];
  const startTimes: StartTimes = new Map();
  let queue: GpuJob[] = [];

  function startQueuedJobs(): void {
    let isBlocked = false;
    queue = queue.filter((job) => {
      const node = isBlocked ? -1 : findBestFit(freeGpus, job.gpus);
      if (node < 0) isBlocked = isBlocked || isStrictFifo;
      else startJob(job, node);
      return node < 0;
    });
  }

  function startJob(job: GpuJob, node: number): void {
    freeGpus[node]! -= job.gpus;
    startTimes.set(job, clock.nowMs());
    clock.after(job.durationMs, () => {
      freeGpus[node]! += job.gpus;
      startQueuedJobs();
    });
  }

  for (const job of jobs) {
    clock.at(job.atMs, () => {
      queue.push(job);
      startQueuedJobs();
    });
  }
  clock.run(Infinity);
  return summarize(mix, jobs, startTimes);
}

/** Returns the node with the fewest free GPUs that still fits the job, or -1 if none does. */
function findBestFit(freeGpus: readonly number[], gpus: number): number {
  let best = -1;
  for (const [node, count] of freeGpus.entries()) {
    if (count >= gpus && (best < 0 || count < freeGpus[best]!)) best = node;
  }
  return best;
}

interface QueueResult {
  readonly meanWaitMs: number;
  readonly longestWaitMs: number;
  /** The fraction of GPU time in use between the first and the last arrival. */
  readonly utilization: number;
}

/** The time at which each job received its GPUs. */
type StartTimes = Map<GpuJob, number>;

function summarize({ nodes }: Mix, jobs: readonly GpuJob[], startTimes: StartTimes): QueueResult {
  if (startTimes.size < jobs.length) {
    throw new Error(`${jobs.length - startTimes.size} jobs never started`);
  }
  const waits = [...startTimes].map(([{ atMs }, startMs]) => startMs - atMs);
  const [firstMs, lastMs] = [jobs[0]!.atMs, jobs.at(-1)!.atMs];
  const gpuTimesMs = [...startTimes].map(
    ([{ durationMs, gpus }, startMs]) =>
      gpus * Math.max(0, Math.min(startMs + durationMs, lastMs) - startMs),
  );
  const totalGpus = nodes.reduce((sum, gpus) => sum + gpus, 0);
  return {
    meanWaitMs: meanOf(waits),
    longestWaitMs: Math.max(...waits),
    utilization: gpuTimesMs.reduce((sum, ms) => sum + ms, 0) / (totalGpus * (lastMs - firstMs)),
  };
}
