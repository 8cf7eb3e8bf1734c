/** Requests that wait for GPUs, CPUs and memory, on daemons in virtual time. */
import { describe, expect, test } from 'vitest';
import { createGpuCluster } from '../../../fixtures/gpu-cluster.ts';
import { createRandom } from '../../../../tools/sim/random.ts';
import type { VirtualCluster } from '../../../fixtures/virtual-cluster.ts';

function restart(cluster: VirtualCluster, name: string): void {
  cluster.kill(name);
  cluster.start(name);
}

describe('a request for GPUs', () => {
  test('gets free ones at once, from any node, with their numbers and ids', () => {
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

  test('waits while another job has them, and gets them when that ends', () => {
    const gpus = createGpuCluster([1, 0]);
    const first = gpus.request('g2', 1);
    gpus.run(250);
    const second = gpus.request('g2', 1);
    gpus.run(20_000);
    expect(gpus.last(second)).toMatchObject({ op: 'waiting', reason: '1 GPU: 0 of 1 free at g1' });
    gpus.tell('g2', { op: 'ended', job: gpus.placed(first)!.job });
    gpus.run(250);
    expect(gpus.placed(second)?.node).toBe('g1');
  });

  test('is refused at once if no node has so many', () => {
    const gpus = createGpuCluster([2, 4]);
    expect(gpus.last(gpus.request('g1', 5))).toMatchObject({
      op: 'refused',
      reason: '5 GPUs: more than any node has',
    });
  });

  test.each<readonly [string, number, (cluster: VirtualCluster) => void]>([
    [
      'has not been heard yet',
      0,
      (cluster) => {
        cluster.lose = () => true;
        restart(cluster, 'g1');
        cluster.run(5000);
      },
    ],
    [
      'is away for minutes',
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
  ])('waits if the only node that has so many %s', (_, others, disturb) => {
    const gpus = createGpuCluster([0, 4, ...Array.from({ length: others }, () => 0)]);
    disturb(gpus.cluster);
    const id = gpus.request('g1', 4);
    gpus.run(2000);
    gpus.cluster.lose = () => false;
    if (!gpus.cluster.states.has('g2')) restart(gpus.cluster, 'g2');
    gpus.measure();
    gpus.run(6000);
    expect(gpus.last(id)).toMatchObject({ op: 'placed', node: 'g2' });
  });

  test('is refused when its time is over', () => {
    const gpus = createGpuCluster([1]);
    gpus.request('g1', 1);
    gpus.run(250);
    const late = gpus.request('g1', 1, { limitMs: 3000 });
    gpus.run(2900);
    expect(gpus.last(late)?.op).toBe('waiting');
    gpus.run(200);
    expect(gpus.last(late)).toMatchObject({ reason: 'gave up after 3s: no node had 1 GPU free' });
  });

  test('is forgotten when its client withdraws it', () => {
    const gpus = createGpuCluster([1, 0]);
    const first = gpus.request('g1', 1);
    gpus.run(250);
    const second = gpus.request('g2', 1);
    gpus.run(250);
    const waiting = gpus.last(second);
    gpus.tell('g2', { op: 'ended', job: waiting?.op === 'waiting' ? waiting.job : -1 });
    const third = gpus.request('g2', 1);
    gpus.run(250);
    gpus.tell('g1', { op: 'ended', job: gpus.placed(first)!.job });
    gpus.run(250);
    expect(gpus.last(second)?.op).toBe('refused');
    expect(gpus.placed(third)?.node).toBe('g1');
  });
});

test('a dispatcher that restarts gets nothing for its old requests, whose numbers it uses again', () => {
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

test('the request that has waited longest is next, whoever made it', () => {
  const gpus = createGpuCluster([1, 0, 0]);
  let running = gpus.request('g1', 1);
  gpus.run(300);
  const waiting = ['g3', 'g2', 'g3', 'g1', 'g2'].map((from) => {
    const id = gpus.request(from, 1);
    gpus.run(300);
    return { from, id };
  });
  let owner = 'g1';
  for (const { from, id } of waiting) {
    gpus.tell(owner, { op: 'ended', job: gpus.placed(running)!.job });
    gpus.run(300);
    expect(waiting.filter((other) => gpus.placed(other.id)).at(-1)?.id).toBe(id);
    [running, owner] = [id, from];
  }
});

test('a large request is served while small ones keep coming', () => {
  const gpus = createGpuCluster([4, 0]);
  const small = Array.from({ length: 4 }, () => gpus.request('g2', 1));
  gpus.run(300);
  const large = gpus.request('g2', 4);
  const running = new Set(small);
  for (let turn = 0; turn < 8 && !gpus.placed(large); turn += 1) {
    const late = gpus.request('g2', 1);
    gpus.run(2000);
    const [done] = running;
    gpus.tell('g2', { op: 'ended', job: gpus.placed(done!)!.job });
    running.delete(done!);
    if (gpus.placed(late)) running.add(late);
    gpus.run(300);
  }
  expect(gpus.placed(large)?.gpus).toHaveLength(4);
});

/** A runner on each node takes the locks, as the kernel gives them out: each to one job only. */
test.each([1, 2, 3, 4, 5])(
  '200 jobs of 1 to 4 GPUs all run, though packets are lost (seed %i)',
  (seed) => {
    const random = createRandom(seed, 'test');
    const gpus = createGpuCluster([2, 4, 8, 0], seed);
    gpus.cluster.lose = () => random() < 0.05;
    const locks = new Set<string>();
    const jobs: Job[] = [];
    let conflicts = 0;

    function ask(from: string, count: number, waitedMs: number): void {
      const id = gpus.request(from, count, { waitedMs });
      jobs.push({ id, from, count, sinceMs: gpus.cluster.nowMs() - waitedMs, state: 'waiting' });
    }

    function follow(job: Job): void {
      const nowMs = gpus.cluster.nowMs();
      const placed = gpus.placed(job.id);
      if (!placed || job.state === 'refused' || job.state === 'done') return;
      const ids = placed.gpus!.map((gpu) => gpu.id);
      if (job.state === 'waiting') {
        job.state = 'starting';
        job.dueMs = nowMs + random() * 500;
      } else if (nowMs < job.dueMs!) return;
      else if (job.state === 'running') {
        for (const id of ids) locks.delete(id);
        gpus.tell(job.from, { op: 'ended', job: placed.job });
        job.state = 'done';
      } else if (ids.some((id) => locks.has(id))) {
        conflicts += 1;
        gpus.tell(job.from, { op: 'ended', job: placed.job });
        job.state = 'refused';
        ask(job.from, job.count, nowMs - job.sinceMs);
      } else {
        for (const id of ids) locks.add(id);
        gpus.tell(job.from, { op: 'started', job: placed.job });
        job.state = 'running';
        job.dueMs = nowMs + random() * 20_000;
      }
    }

    const isDone = (): boolean => jobs.filter(({ state }) => state === 'done').length === 200;
    for (let turn = 0; turn < 5000 && !isDone(); turn += 1) {
      if (turn < 200) ask(gpus.names[Math.floor(random() * 4)]!, 1 + Math.floor(random() * 4), 0);
      gpus.run(200);
      for (const job of jobs) follow(job);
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
  state: 'waiting' | 'starting' | 'running' | 'refused' | 'done';
  /** When it starts or ends. */
  dueMs?: number;
}
