/**
 * `sim waiting`: how long jobs wait for GPUs, beside one queue for the whole cluster that knows at every
 * moment what is free everywhere.
 */
import type { ControlReply } from '../../src/core/wire/control.ts';
import { noWishes } from '../../src/core/wire/constraints.ts';
import { createAgenda } from './clock.ts';
import { AGENT } from './daemon.ts';
import { listSeeds, type SimOptions } from './options.ts';
import { createRandom, exponential, pick, type Random } from './random.ts';
import { type Goal, meanOf, ratiosOf, type Row, rowOf } from './report.ts';
import { createWorld, type World } from './world.ts';

const JOBS = 500;

export function runWaiting(options: SimOptions, say: (line: string) => void): Row[] {
  return mixes.flatMap((mix) => {
    say(mix.title);
    return rowsOf(mix, listSeeds(options));
  });
}

function rowsOf(mix: Mix, seeds: readonly number[]): Row[] {
  const lists = seeds.map((seed) => drawJobs(mix, JOBS, createRandom(seed, mix.title)));
  const dsh = seeds.map((seed, index) => runDsh(mix, lists[index]!, seed));
  const queue = lists.map((jobs) => runCentralQueue(mix, jobs, true));
  const jumping = lists.map((jobs) => runCentralQueue(mix, jobs, false));
  const rules = [
    ['dsh', dsh],
    ['central queue', queue],
    ['central queue with overtaking', jumping],
  ] as const;
  const over = (figure: keyof WaitingRun): number[] =>
    ratiosOf(
      dsh.map((run) => run[figure]),
      queue.map((run) => run[figure]),
    );
  const row = (name: string, unit: string, values: readonly number[], goal?: Goal): Row =>
    rowOf('waiting', `${mix.title}: ${name}`, unit, values, goal);
  return [
    ...rules.map(([rule, runs]) =>
      row(
        `mean wait, ${rule}`,
        's',
        runs.map(({ meanWaitMs }) => meanWaitMs / 1000),
      ),
    ),
    ...rules.map(([rule, runs]) =>
      row(
        `longest wait, ${rule}`,
        's',
        runs.map(({ longestWaitMs }) => longestWaitMs / 1000),
      ),
    ),
    row("mean wait over the central queue's", 'x', over('meanWaitMs'), ['<=', 1.1]),
    row("use of GPUs over the central queue's", 'x', over('use'), ['>=', 0.98]),
  ];
}

interface GpuJob {
  readonly atMs: number;
  /** Index of the node on which dsh is called. */
  readonly caller: number;
  readonly gpus: number;
  readonly durationMs: number;
}

export interface Mix {
  readonly title: string;
  /** The GPUs of each node. */
  readonly nodes: readonly number[];
  /** Share of the GPUs that the jobs keep busy on average. */
  readonly load: number;
  /** Equally frequent kinds of jobs. */
  readonly kinds: readonly { readonly gpus: number; readonly seconds: number }[];
}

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

/** Daemons that have started offer nothing for 3 s. */
const WARM_UP_MS = 10_000;

/** Jobs at random times and from all nodes. */
export function drawJobs({ nodes, load, kinds }: Mix, count: number, random: Random): GpuJob[] {
  const total = nodes.reduce((sum, gpus) => sum + gpus, 0);
  const work = kinds.reduce((sum, { gpus, seconds }) => sum + gpus * seconds, 0) / kinds.length;
  let atMs = WARM_UP_MS;
  return Array.from({ length: count }, () => {
    atMs += exponential(random, (1000 * work) / (load * total));
    const { gpus, seconds } = pick(random, kinds);
    const durationMs = exponential(random, seconds * 1000);
    return { atMs, caller: Math.floor(random() * nodes.length), gpus, durationMs };
  });
}

const CPUS = 64;
const TOTAL_BYTES = 2 ** 38;
/** Longer than any queue of these mixes. */
const END_MS = 1e9;

export function runDsh(mix: Mix, jobs: readonly GpuJob[], seed: number): WaitingRun {
  const nodes = mix.nodes.map((gpus) => ({ cpus: CPUS, speed: 1, totalBytes: TOTAL_BYTES, gpus }));
  const world = createWorld({ seed, nodes });
  const starts: Starts = new Map();
  for (const job of jobs) {
    world.agenda.at(job.atMs, () =>
      waitFor(world, job, () => void starts.set(job, world.agenda.nowMs())),
    );
  }
  world.agenda.run(END_MS, () => starts.size === jobs.length);
  return summarize(mix, jobs, starts);
}

function waitFor(world: World, job: GpuJob, begin: () => void): void {
  const { daemon } = world.nodes[job.caller]!;
  const wishes = { ...noWishes, wait: { gpus: job.gpus, gpuMemoryBytes: 0, waitedMs: 0 } };
  daemon.ask(AGENT, { op: 'place', wishes }, (reply) => {
    if (reply?.op !== 'placed') throw new Error(`not placed: ${JSON.stringify(reply)}`);
    begin();
    hold(world, job, reply);
  });
}

/** Holds the locks until the job ends, as its runner does. */
function hold(
  { agenda, nodes }: World,
  { caller, durationMs }: GpuJob,
  { job, node, gpus = [] }: Extract<ControlReply, { op: 'placed' }>,
): void {
  const { daemon } = nodes[caller]!;
  const { locks } = nodes.find((each) => each.node.name === node)!;
  for (const { id } of gpus) {
    if (locks.has(id)) throw new Error(`${id} was given twice`);
    locks.add(id);
  }
  daemon.tell(AGENT, { op: 'started', job });
  agenda.after(durationMs, () => {
    for (const { id } of gpus) locks.delete(id);
    daemon.tell(AGENT, { op: 'ended', job });
  });
}

/** @param isStrict false: jobs behind one that does not fit yet may overtake it. */
export function runCentralQueue(mix: Mix, jobs: readonly GpuJob[], isStrict: boolean): WaitingRun {
  const agenda = createAgenda();
  const free = [...mix.nodes];
  const starts: Starts = new Map();
  let queue: GpuJob[] = [];

  function serve(): void {
    let isBlocked = false;
    queue = queue.filter((job) => {
      const node = isBlocked ? -1 : tightestFit(free, job.gpus);
      if (node < 0) isBlocked = isBlocked || isStrict;
      else begin(job, node);
      return node < 0;
    });
  }

  function begin(job: GpuJob, node: number): void {
    free[node]! -= job.gpus;
    starts.set(job, agenda.nowMs());
    agenda.after(job.durationMs, () => {
      free[node]! += job.gpus;
      serve();
    });
  }

  for (const job of jobs) {
    agenda.at(job.atMs, () => {
      queue.push(job);
      serve();
    });
  }
  agenda.run(Infinity);
  return summarize(mix, jobs, starts);
}

/** The node that keeps the fewest GPUs free; -1: none has enough. */
function tightestFit(free: readonly number[], gpus: number): number {
  let best = -1;
  for (const [node, count] of free.entries()) {
    if (count >= gpus && (best < 0 || count < free[best]!)) best = node;
  }
  return best;
}

interface WaitingRun {
  readonly meanWaitMs: number;
  readonly longestWaitMs: number;
  /** Share of the GPUs that had a job, from the first arrival to the last. */
  readonly use: number;
}

/** When each job got its GPUs. */
type Starts = Map<GpuJob, number>;

function summarize({ nodes }: Mix, jobs: readonly GpuJob[], starts: Starts): WaitingRun {
  if (starts.size < jobs.length) throw new Error(`${jobs.length - starts.size} jobs wait forever`);
  const waits = [...starts].map(([{ atMs }, startMs]) => startMs - atMs);
  const [firstMs, lastMs] = [jobs[0]!.atMs, jobs.at(-1)!.atMs];
  const busy = [...starts].map(
    ([{ durationMs, gpus }, startMs]) =>
      gpus * Math.max(0, Math.min(startMs + durationMs, lastMs) - startMs),
  );
  const total = nodes.reduce((sum, gpus) => sum + gpus, 0);
  return {
    meanWaitMs: meanOf(waits),
    longestWaitMs: Math.max(...waits),
    use: busy.reduce((sum, ms) => sum + ms, 0) / (total * (lastMs - firstMs)),
  };
}
