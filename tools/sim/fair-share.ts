/**
 * The `fair-share` suite. Anna queues a long sweep, and other users then submit a few jobs. The
 * baseline is first come, first served, which dsh reduces to if all jobs belong to one user.
 */
import { type GpuJob, simulateStarts, WARM_UP_MS } from './gpu-queue.ts';
import { listSeeds, type SimOptions } from './options.ts';
import { createRandom, exponential } from './random.ts';
import { createRow, meanOf, type Row } from './report.ts';

/** Runs the suite and returns its result rows. */
export function runFairShareSuite(options: SimOptions, log: (line: string) => void): Row[] {
  return scenarios.flatMap((scenario) => {
    log(scenario.title);
    return (['fair share', 'FIFO'] as const).flatMap((order) => {
      const runs = listSeeds(options).map((seed) => runScenario(scenario, order, seed));
      const row = (name: string, unit: string, metric: keyof Result): Row =>
        createRow(
          'fair-share',
          `${scenario.title}: ${name}, ${order}`,
          unit,
          runs.map((run) => run[metric]),
        );
      return [
        row("Anna's starts while Bob waits", 'jobs', 'jobsAhead'),
        row("the others' mean wait", 's', 'othersWaitSeconds'),
        row("Anna's mean wait", 's', 'sweepWaitSeconds'),
      ];
    });
  });
}

interface Scenario {
  readonly title: string;
  /** The number of GPUs on each node. */
  readonly nodes: readonly number[];
  /** One batch of jobs per user, submitted in this order from different nodes. */
  readonly batches: readonly { readonly count: number; readonly gpus: number }[];
}

/** The scenarios that the suite simulates. */
export const scenarios: readonly Scenario[] = [
  {
    title: '1 GPU, one job behind 24',
    nodes: [0, 0, 1],
    batches: [
      { count: 25, gpus: 1 },
      { count: 1, gpus: 1 },
    ],
  },
  {
    title: '16 GPUs, twice 20 jobs behind 200',
    nodes: [4, 4, 4, 4],
    batches: [200, 20, 20].map((count) => ({ count, gpus: 1 })),
  },
  {
    title: '16 GPUs, a 4-GPU job behind 200',
    nodes: [4, 4, 4, 4],
    batches: [
      { count: 200, gpus: 1 },
      { count: 1, gpus: 4 },
    ],
  },
];

interface Result {
  /** How many of Anna's jobs start while Bob's first job is pending. */
  readonly jobsAhead: number;
  readonly othersWaitSeconds: number;
  readonly sweepWaitSeconds: number;
}

const USERS = ['anna', 'bob', 'carol'];
const BATCH_INTERVAL_MS = 5000;

/** Simulates one scenario, with jobs that take a minute on average. */
export function runScenario(
  { nodes, batches }: Scenario,
  order: 'fair share' | 'FIFO',
  seed: number,
): Result {
  const random = createRandom(seed, 'durations');
  const [sweep = [], ...rest] = batches.map(({ count, gpus }, index) =>
    Array.from({ length: count }, () => ({
      atMs: WARM_UP_MS + index * BATCH_INTERVAL_MS,
      submittingNode: index,
      user: order === 'FIFO' ? '' : USERS[index]!,
      gpus,
      durationMs: 20_000 + exponential(random, 40_000),
    })),
  );
  const others = rest.flat();
  const starts = simulateStarts(nodes, [...sweep, ...others], seed);
  const getWaitSeconds = (job: GpuJob): number => (starts.get(job)! - job.atMs) / 1000;
  const first = others[0]!;
  const isAhead = (job: GpuJob): boolean =>
    starts.get(job)! > first.atMs && starts.get(job)! < starts.get(first)!;
  return {
    jobsAhead: sweep.filter(isAhead).length,
    othersWaitSeconds: meanOf(others.map(getWaitSeconds)),
    sweepWaitSeconds: meanOf(sweep.map(getWaitSeconds)),
  };
}
