/**
 * Tests GPU sharing on three nodes with two 24 GiB GPUs each, in virtual time. The runners' GPU
 * locks are not simulated, so they cannot mask a mistake of the daemons.
 */
import { expect, test } from 'vitest';
import { type GpuLock, classifyGpu } from '../../../../src/core/gpus.ts';
import { createRandom } from '../../../../tools/sim/random.ts';
import { unconstrained, createVirtualCluster } from '../../../fixtures/virtual-cluster.ts';

const GIB = 2 ** 30;
const GPU_GIB = 24;
const STEP_MS = 200;
const names = ['g1', 'g2', 'g3'];
const ids = names.flatMap((name) => [`${name}-0`, `${name}-1`]);

interface Job {
  readonly from: string;
  /** The job's GPU share in GiB, or 0 for a whole GPU. */
  readonly shareGib: number;
  readonly atMs: number;
  readonly runMs: number;
  gpu?: string;
  number?: number;
  startedMs?: number;
}

test.each([1, 2, 3])(
  '200 jobs all run, and none stays pending while it would fit (seed %i)',
  (seed) => {
    const random = createRandom(seed, 'jobs');
    const jobs = Array.from({ length: 200 }, () => ({
      from: names[Math.floor(random() * 3)]!,
      shareGib: random() < 0.1 ? 0 : 2 + Math.floor(random() * 23),
      atMs: random() * 600_000,
      runMs: 5000 + random() * 60_000,
    }));
    let wastedMs = 0;
    simulate(jobs, (pending, freeGib) => {
      const smallest = Math.min(...pending.map(({ shareGib }) => shareGib || GPU_GIB));
      const open = freeGib.filter((each) => each >= smallest);
      // One shared GPU may be set aside for a larger job.
      wastedMs = open.length > 1 || open.includes(GPU_GIB) ? wastedMs + STEP_MS : 0;
      expect(wastedMs).toBeLessThan(8000);
    });
  },
);

test.each([0, 20])(
  'a stream of small jobs does not starve a job with a share of %i GiB (0: whole GPU)',
  (shareGib) => {
    const large: Job = { from: 'g2', shareGib, atMs: 60_000, runMs: 1000 };
    simulate([...listSmall(300, 500, 20_000), large]);
    expect(large.startedMs! - large.atMs).toBeLessThan(40_000);
  },
);

test('a large job does not starve if the GPU that is set aside for it runs a job for days', () => {
  const longRunning = { from: 'g1', shareGib: 1, atMs: 0, runMs: 1e9 };
  const large: Job = { from: 'g2', shareGib: 0, atMs: 300_000, runMs: 1000 };
  simulate([longRunning, ...listSmall(700, 6500, 240_000), large]);
  expect(large.startedMs! - large.atMs).toBeLessThan(3_900_000);
});

test('small jobs share one GPU and leave the others whole', () => {
  const jobs = listSmall(6, 3000, 60_000);
  simulate(jobs);
  expect(new Set(jobs.map(({ gpu }) => gpu)).size).toBe(1);
});

test('a small job is backfilled behind a hundred large ones', () => {
  const large = Array.from({ length: 100 }, () => ({
    from: 'g1',
    shareGib: 20,
    atMs: 0,
    runMs: 20_000,
  }));
  const small: Job = { from: 'g1', shareGib: 4, atMs: 10_000, runMs: 1000 };
  simulate([...large, small]);
  expect(small.startedMs! - small.atMs).toBeLessThan(4000);
});

test('the pending reason names an unresponsive driver', () => {
  const cluster = createVirtualCluster({ nodes: names.map((name) => ({ name, cpus: 32 })) });
  cluster.measure('g2', {
    gpus: readGpus('g2', []).map((gpu) => ({ ...gpu, state: 'unresponsive' })),
  });
  cluster.run(6000);
  const wait = {
    gpus: 1,
    gpuMemoryBytes: GIB,
    skipsCpuWait: true as const,
    waitedMs: 0,
    isFractional: true,
  } as const;
  expect(cluster.request('g1', 'place', { wait })).toMatchObject({
    reason: '1GiB of GPU memory: the GPU driver is not responding on g2',
  });
});

function listSmall(count: number, gapMs: number, runMs: number): Job[] {
  return Array.from({ length: count }, (_, at) => ({
    from: 'g1',
    shareGib: 4,
    atMs: at * gapMs,
    runMs,
  }));
}

/** Runs until all jobs have started. Fails if a GPU is overcommitted. */
function simulate(
  jobs: readonly Job[],
  onStep: (pending: readonly Job[], freeGib: readonly number[]) => void = () => {},
): void {
  const cluster = createVirtualCluster({ nodes: names.map((name) => ({ name, cpus: 32 })) });
  const [upcoming, pending, running] = [new Set(jobs), new Set<Job>(), new Set<Job>()];
  cluster.onReply = (reply) => {
    if (reply.op !== 'placed') return;
    Object.assign(jobs[reply.id - 1]!, { gpu: reply.gpus![0]!.id, number: reply.job });
  };
  for (let nowMs = -6000; upcoming.size + pending.size > 0; nowMs += STEP_MS) {
    for (const job of pending) {
      if (job.number === undefined) continue;
      pending.delete(job);
      running.add(job);
      job.startedMs = nowMs;
      cluster.send(job.from, { op: 'started', job: job.number });
    }
    const on = (id: string): Job[] => [...running].filter(({ gpu }) => gpu === id);
    const freeGib = ids.map((id) =>
      on(id).reduce((rest, { shareGib }) => rest - (shareGib || GPU_GIB), GPU_GIB),
    );
    if (Math.min(...freeGib) < 0 || nowMs > 1e7) {
      expect.fail(`at ${nowMs} ms: ${freeGib.join(' ')} left`);
    }
    onStep([...pending], freeGib);
    for (const job of running) {
      if (job.startedMs! + job.runMs > nowMs) continue;
      running.delete(job);
      cluster.send(job.from, { op: 'finished', job: job.number! });
    }
    for (const name of names) cluster.measure(name, { gpus: readGpus(name, [...running]) });
    for (const job of upcoming) {
      if (job.atMs > nowMs) continue;
      upcoming.delete(job);
      pending.add(job);
      const whole = {
        gpus: 1,
        gpuMemoryBytes: job.shareGib * GIB,
        skipsCpuWait: true as const,
        waitedMs: 0,
      };
      const wait = job.shareGib === 0 ? whole : { ...whole, isFractional: true as const };
      cluster.send(job.from, {
        op: 'place',
        id: jobs.indexOf(job) + 1,
        constraints: { ...unconstrained, wait },
      });
    }
    cluster.run(STEP_MS);
  }
}

function readGpus(name: string, running: readonly Job[]): ReturnType<typeof classifyGpu>[] {
  const locks = running.map(
    ({ gpu, shareGib }): GpuLock => ({
      gpu: gpu!,
      shareBytes: shareGib * GIB,
      uid: 0,
      pid: 1,
      sinceSeconds: 0,
    }),
  );
  return [0, 1].map((index) =>
    classifyGpu(
      {
        index,
        id: `${name}-${index}`,
        kind: 'nvidia',
        model: '',
        totalBytes: GPU_GIB * GIB,
        isUnusable: false,
      },
      {
        locks,
        processes: [],
        uptimeSeconds: 0,
        getUserName: String,
        getProcessOwner: String,
        isDescendant: () => false,
      },
    ),
  );
}
