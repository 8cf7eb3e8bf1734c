/** Parts of GPUs, on three nodes with two GPUs of 24 GiB each, in virtual time. No kernel corrects the daemons here. */
import { expect, test } from 'vitest';
import { type GpuLock, judgeGpu } from '../../../../src/core/gpus.ts';
import { createRandom } from '../../../../tools/sim/random.ts';
import { anywhere, createVirtualCluster } from '../../../fixtures/virtual-cluster.ts';

const G = 2 ** 30;
const ALL = 24;
const STEP_MS = 200;
const names = ['g1', 'g2', 'g3'];
const ids = names.flatMap((name) => [`${name}-0`, `${name}-1`]);

interface Job {
  readonly from: string;
  /** GiB; 0: a whole GPU. */
  readonly part: number;
  readonly atMs: number;
  readonly runMs: number;
  gpu?: string;
  number?: number;
  startedMs?: number;
}

test.each([1, 2, 3])('200 jobs all run, and none waits beside room (seed %i)', (seed) => {
  const random = createRandom(seed, 'jobs');
  const jobs = Array.from({ length: 200 }, () => ({
    from: names[Math.floor(random() * 3)]!,
    part: random() < 0.1 ? 0 : 2 + Math.floor(random() * 23),
    atMs: random() * 600_000,
    runMs: 5000 + random() * 60_000,
  }));
  let wastedMs = 0;
  play(jobs, (waiting, left) => {
    const least = Math.min(...waiting.map(({ part }) => part || ALL));
    const open = left.filter((each) => each >= least);
    // One shared GPU may be kept for a job that needs more.
    wastedMs = open.length > 1 || open.includes(ALL) ? wastedMs + STEP_MS : 0;
    expect(wastedMs).toBeLessThan(8000);
  });
});

test.each([0, 20])('a stream of small jobs does not starve one of size %i', (part) => {
  const large: Job = { from: 'g2', part, atMs: 60_000, runMs: 1000 };
  play([...listSmall(300, 500, 20_000), large]);
  expect(large.startedMs! - large.atMs).toBeLessThan(40_000);
});

test('nor does a job of days on the GPU that is kept for it', () => {
  const lasting = { from: 'g1', part: 1, atMs: 0, runMs: 1e9 };
  const large: Job = { from: 'g2', part: 0, atMs: 300_000, runMs: 1000 };
  play([lasting, ...listSmall(700, 6500, 240_000), large]);
  expect(large.startedMs! - large.atMs).toBeLessThan(3_900_000);
});

test('small jobs share one GPU, and leave the others whole', () => {
  const jobs = listSmall(6, 3000, 60_000);
  play(jobs);
  expect(new Set(jobs.map(({ gpu }) => gpu)).size).toBe(1);
});

test('a small job finds its room behind a hundred large ones', () => {
  const large = Array.from({ length: 100 }, () => ({
    from: 'g1',
    part: 20,
    atMs: 0,
    runMs: 20_000,
  }));
  const small: Job = { from: 'g1', part: 4, atMs: 10_000, runMs: 1000 };
  play([...large, small]);
  expect(small.startedMs! - small.atMs).toBeLessThan(4000);
});

test('a request says that it waits for a driver', () => {
  const cluster = createVirtualCluster({ nodes: names.map((name) => ({ name })) });
  cluster.measure('g2', { gpus: readGpus('g2', []).map((gpu) => ({ ...gpu, state: 'silent' })) });
  cluster.run(6000);
  const wait = { gpus: 1, gpuMemoryBytes: G, waitedMs: 0, isPart: true } as const;
  expect(cluster.ask('g1', 'place', { wait })).toMatchObject({
    reason: '1GiB of a GPU: the driver does not answer at g2',
  });
});

function listSmall(count: number, gapMs: number, runMs: number): Job[] {
  return Array.from({ length: count }, (_, at) => ({
    from: 'g1',
    part: 4,
    atMs: at * gapMs,
    runMs,
  }));
}

/** Runs until all have started. Fails if a GPU gives more than it has. */
function play(
  jobs: readonly Job[],
  look: (waiting: readonly Job[], left: readonly number[]) => void = () => {},
): void {
  const cluster = createVirtualCluster({ nodes: names.map((name) => ({ name })) });
  const [coming, waiting, running] = [new Set(jobs), new Set<Job>(), new Set<Job>()];
  cluster.onReply = (reply) => {
    if (reply.op !== 'placed') return;
    Object.assign(jobs[reply.id - 1]!, { gpu: reply.gpus![0]!.id, number: reply.job });
  };
  for (let nowMs = -6000; coming.size + waiting.size > 0; nowMs += STEP_MS) {
    for (const job of waiting) {
      if (job.number === undefined) continue;
      waiting.delete(job);
      running.add(job);
      job.startedMs = nowMs;
      cluster.tell(job.from, { op: 'started', job: job.number });
    }
    const on = (id: string): Job[] => [...running].filter(({ gpu }) => gpu === id);
    const left = ids.map((id) => on(id).reduce((rest, { part }) => rest - (part || ALL), ALL));
    if (Math.min(...left) < 0 || nowMs > 1e7) expect.fail(`at ${nowMs} ms: ${left.join(' ')} left`);
    look([...waiting], left);
    for (const job of running) {
      if (job.startedMs! + job.runMs > nowMs) continue;
      running.delete(job);
      cluster.tell(job.from, { op: 'ended', job: job.number! });
    }
    for (const name of names) cluster.measure(name, { gpus: readGpus(name, [...running]) });
    for (const job of coming) {
      if (job.atMs > nowMs) continue;
      coming.delete(job);
      waiting.add(job);
      const whole = { gpus: 1, gpuMemoryBytes: job.part * G, waitedMs: 0 };
      const wait = job.part === 0 ? whole : { ...whole, isPart: true as const };
      cluster.tell(job.from, {
        op: 'place',
        id: jobs.indexOf(job) + 1,
        wishes: { ...anywhere, wait },
      });
    }
    cluster.run(STEP_MS);
  }
}

function readGpus(name: string, running: readonly Job[]): ReturnType<typeof judgeGpu>[] {
  const locks = running.map(
    ({ gpu, part }): GpuLock => ({
      gpu: gpu!,
      partBytes: part * G,
      uid: 0,
      pid: 1,
      sinceSeconds: 0,
    }),
  );
  return [0, 1].map((index) =>
    judgeGpu(
      {
        index,
        id: `${name}-${index}`,
        kind: 'nvidia',
        model: '',
        totalBytes: ALL * G,
        isUnusable: false,
      },
      {
        locks,
        processes: [],
        uptimeSeconds: 0,
        nameUser: String,
        userOf: String,
        isBelow: () => false,
      },
    ),
  );
}
