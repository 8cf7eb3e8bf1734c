/** Tests queueing for whole GPUs across daemons, in virtual time. */
import { describe, expect, test } from 'vitest';
import { createGpuCluster } from '../../../fixtures/gpu-cluster.ts';
import { createRandom } from '../../../../tools/sim/random.ts';
import type { VirtualCluster } from '../../../fixtures/virtual-cluster.ts';

function restart(cluster: VirtualCluster, name: string): void {
  cluster.kill(name);
  cluster.start(name);
}

describe('a job that requests GPUs', () => {
  test('gets free GPUs on any node immediately, with their indexes and IDs', () => {
    const gpus = createGpuCluster([0, 2]);
    const id = gpus.request('g1', 2);
    gpus.run(250);
    expect(gpus.placed(id)).toMatchObject({
      node: 'g2',
      gpus: [
        { index: 0, kind: 'nvidia', id: 'GPU-g2-0' },
        { index: 1, kind: 'nvidia', id: 'GPU-g2-1' },
      ],
    });
  });

  test('stays pending while another job has them, and gets them when it finishes', () => {
    const gpus = createGpuCluster([1, 0]);
    const first = gpus.request('g2', 1);
    gpus.run(250);
    const second = gpus.request('g2', 1);
    gpus.run(20_000);
    expect(gpus.lastReply(second)).toMatchObject({
      op: 'pending',
      reason: '1 GPU: 0 of 1 free on g1',
    });
    gpus.send('g2', { op: 'finished', job: gpus.placed(first)!.job });
    gpus.run(250);
    expect(gpus.placed(second)?.node).toBe('g1');
  });

  test('is refused immediately if no node has that many', () => {
    const gpus = createGpuCluster([2, 4]);
    expect(gpus.lastReply(gpus.request('g1', 5))).toMatchObject({
      op: 'refused',
      reason: 'unsatisfiable request for 5 GPUs: more than any node has',
    });
  });

  test.each<readonly [string, number, (cluster: VirtualCluster) => void]>([
    [
      'has not reported yet',
      0,
      (cluster) => {
        cluster.shouldDrop = () => true;
        restart(cluster, 'g1');
        cluster.run(5000);
      },
    ],
    [
      'is down for minutes',
      0,
      (cluster) => {
        cluster.kill('g2');
        cluster.run(120_000);
      },
    ],
    [
      'is one of hundreds',
      300,
      (cluster) => {
        restart(cluster, 'g1');
        cluster.run(5000);
      },
    ],
  ])('is queued if the only node with enough GPUs %s', (_, others, disturb) => {
    const gpus = createGpuCluster([0, 4, ...Array.from({ length: others }, () => 0)]);
    disturb(gpus.cluster);
    const id = gpus.request('g1', 4);
    gpus.run(2000);
    gpus.cluster.shouldDrop = () => false;
    if (!gpus.cluster.states.has('g2')) restart(gpus.cluster, 'g2');
    gpus.measure();
    gpus.run(6000);
    expect(gpus.lastReply(id)).toMatchObject({ op: 'placed', node: 'g2' });
  });

  test('is refused when its time limit passes', () => {
    const gpus = createGpuCluster([1]);
    gpus.request('g1', 1);
    gpus.run(250);
    const late = gpus.request('g1', 1, { limitMs: 3000 });
    gpus.run(2900);
    expect(gpus.lastReply(late)?.op).toBe('pending');
    gpus.run(200);
    expect(gpus.lastReply(late)).toMatchObject({
      reason: 'timed out after 3s: no node had 1 GPU free',
    });
  });

  test('leaves the queue when its client withdraws it', () => {
    const gpus = createGpuCluster([1, 0]);
    const first = gpus.request('g1', 1);
    gpus.run(250);
    const second = gpus.request('g2', 1);
    gpus.run(250);
    const pending = gpus.lastReply(second);
    gpus.send('g2', { op: 'finished', job: pending?.op === 'pending' ? pending.job : -1 });
    const third = gpus.request('g2', 1);
    gpus.run(250);
    gpus.send('g1', { op: 'finished', job: gpus.placed(first)!.job });
    gpus.run(250);
    expect(gpus.lastReply(second)?.op).toBe('refused');
    expect(gpus.placed(third)?.node).toBe('g1');
  });
});

test('a restarted dispatcher gets no offers for its old jobs, whose IDs it reuses', () => {
  const gpus = createGpuCluster([2, 0]);
  gpus.request('g2', 2);
  gpus.run(250);
  gpus.request('g2', 2);
  gpus.run(250);
  restart(gpus.cluster, 'g2');
  gpus.run(0.3);
  const ids = [gpus.request('g2', 1), gpus.request('g2', 1)];
  gpus.run(5000);
  expect(ids.map((id) => gpus.placed(id)?.gpus?.length)).toEqual([1, 1]);
});

test('the job that has been pending longest is next, whichever node submitted it', () => {
  const gpus = createGpuCluster([1, 0, 0]);
  let running = gpus.request('g1', 1);
  gpus.run(300);
  const pending = ['g3', 'g2', 'g3', 'g1', 'g2'].map((from) => {
    const id = gpus.request(from, 1);
    gpus.run(300);
    return { from, id };
  });
  let owner = 'g1';
  for (const { from, id } of pending) {
    gpus.send(owner, { op: 'finished', job: gpus.placed(running)!.job });
    gpus.run(300);
    expect(pending.filter((other) => gpus.placed(other.id)).at(-1)?.id).toBe(id);
    [running, owner] = [id, from];
  }
});

test('a large job is placed even while small ones keep arriving', () => {
  const gpus = createGpuCluster([4, 0]);
  const small = Array.from({ length: 4 }, () => gpus.request('g2', 1));
  gpus.run(300);
  const large = gpus.request('g2', 4);
  const running = new Set(small);
  for (let round = 0; round < 8 && !gpus.placed(large); round += 1) {
    const late = gpus.request('g2', 1);
    gpus.run(2000);
    const [done] = running;
    gpus.send('g2', { op: 'finished', job: gpus.placed(done!)!.job });
    running.delete(done!);
    if (gpus.placed(late)) running.add(late);
    gpus.run(300);
  }
  expect(gpus.placed(large)?.gpus).toHaveLength(4);
});

/** Simulates the runners' GPU locks, which the kernel grants to one job at a time. */
test.each([1, 2, 3, 4, 5])(
  '200 jobs of 1 to 4 GPUs all run despite packet loss (seed %i)',
  (seed) => {
    const random = createRandom(seed, 'test');
    const gpus = createGpuCluster([2, 4, 8, 0], seed);
    gpus.cluster.shouldDrop = () => random() < 0.05;
    const locks = new Set<string>();
    const jobs: Job[] = [];
    let conflicts = 0;

    function submit(from: string, count: number, waitedMs: number): void {
      const id = gpus.request(from, count, { waitedMs });
      jobs.push({ id, from, count, sinceMs: gpus.cluster.nowMs() - waitedMs, state: 'pending' });
    }

    function advance(job: Job): void {
      const nowMs = gpus.cluster.nowMs();
      const placed = gpus.placed(job.id);
      if (!placed || job.state === 'refused' || job.state === 'done') return;
      const ids = placed.gpus!.map((gpu) => gpu.id);
      if (job.state === 'pending') {
        job.state = 'starting';
        job.dueMs = nowMs + random() * 500;
      } else if (nowMs < job.dueMs!) {
        return;
      } else if (job.state === 'running') {
        for (const id of ids) locks.delete(id);
        gpus.send(job.from, { op: 'finished', job: placed.job });
        job.state = 'done';
      } else if (ids.some((id) => locks.has(id))) {
        conflicts += 1;
        gpus.send(job.from, { op: 'finished', job: placed.job });
        job.state = 'refused';
        submit(job.from, job.count, nowMs - job.sinceMs);
      } else {
        for (const id of ids) locks.add(id);
        gpus.send(job.from, { op: 'started', job: placed.job });
        job.state = 'running';
        job.dueMs = nowMs + random() * 20_000;
      }
    }

    const isDone = (): boolean => jobs.filter(({ state }) => state === 'done').length === 200;
    for (let round = 0; round < 5000 && !isDone(); round += 1) {
      if (round < 200) {
        submit(gpus.names[Math.floor(random() * 4)]!, 1 + Math.floor(random() * 4), 0);
      }
      gpus.run(200);
      for (const job of jobs) advance(job);
      gpus.measure(locks);
    }
    expect(isDone(), JSON.stringify(jobs.filter(({ state }) => state !== 'done'))).toBe(true);
    expect(conflicts).toBeLessThan(10);
  },
);

interface Job {
  readonly id: number;
  readonly from: string;
  readonly count: number;
  readonly sinceMs: number;
  state: 'pending' | 'starting' | 'running' | 'refused' | 'done';
  /** When the job starts or finishes. */
  dueMs?: number;
}
