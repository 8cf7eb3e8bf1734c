import { describe, expect, test } from 'vitest';
import { createGpuCluster } from '../../../fixtures/gpu-cluster.ts';
import { anywhere } from '../../../fixtures/virtual-cluster.ts';

/** g2 has four CPUs, and the jobs use none of them. */
describe.each(['g1', 'g2'])('jobs from %s that hold CPUs', (from) => {
  function request(counts: readonly number[]) {
    const lab = createGpuCluster([0, 0]);
    for (const [id, cpus] of counts.entries()) {
      const wait = { gpus: 0, gpuMemoryBytes: 0, waitedMs: 0 };
      lab.tell(from, {
        op: 'place',
        id,
        wishes: { ...anywhere, only: ['g2'], cpus, isHeld: true, wait },
      });
      lab.run(10);
      const placed = lab.placed(id);
      if (placed) lab.tell(from, { op: 'started', job: placed.job });
    }
    const placedAfter = (ms: number): readonly number[] => {
      lab.run(ms);
      return [...counts.keys()].filter((id) => lab.placed(id));
    };
    return { lab, placedAfter };
  }

  test('get no more than there are, and the next starts when one ends', () => {
    const { lab, placedAfter } = request([2, 1, 1, 1, 1]);
    expect(placedAfter(60_000)).toEqual([0, 1, 2]);
    lab.tell(from, { op: 'ended', job: lab.placed(1)!.job });
    expect(placedAfter(10)).toEqual([0, 1, 2, 3]);
  });

  test.each([
    ['did not queue', {}],
    ['have a GPU', { wait: { gpus: 1, gpuMemoryBytes: 0, waitedMs: 0 } }],
  ])('keep them if they %s', (_, more) => {
    const lab = createGpuCluster([0, 1]);
    const wishes = { ...anywhere, only: ['g2'], cpus: 4, isHeld: true } as const;
    lab.tell(from, { op: 'place', id: 0, wishes: { ...wishes, ...more } });
    lab.run(1000);
    const { job } = lab.placed(0)!;
    lab.tell(from, { op: 'started', job });
    const wait = { gpus: 0, gpuMemoryBytes: 0, waitedMs: 0 };
    lab.tell(from, { op: 'place', id: 1, wishes: { ...wishes, wait } });
    lab.run(60_000);
    expect(lab.placed(1)).toBeUndefined();
    lab.tell(from, { op: 'ended', job });
    lab.run(10_000);
    expect(lab.placed(1)).toBeDefined();
  });

  test('do not overtake a large one', () => {
    const { lab, placedAfter } = request([2, 4, 1]);
    expect(placedAfter(10_000)).toEqual([0]);
    lab.tell(from, { op: 'ended', job: lab.placed(0)!.job });
    expect(placedAfter(10_000)).toEqual([0, 1]);
  });

  test('start on a drained machine only for its users', () => {
    const { lab, placedAfter } = request([4, 4]);
    lab.cluster.measure('g2', { isDrained: true });
    lab.tell(from, { op: 'ended', job: lab.placed(0)!.job });
    expect(placedAfter(10_000)).toEqual(from === 'g2' ? [0, 1] : [0]);
  });

  if (from === 'g1') {
    test('keep them when their node restarts or is cut off', () => {
      const { lab, placedAfter } = request([4, 4]);
      lab.cluster.kill('g2');
      lab.cluster.start('g2');
      expect(placedAfter(30_000)).toEqual([0]);
      lab.cluster.lose = () => true;
      lab.run(60_000);
      lab.cluster.lose = () => false;
      expect(placedAfter(30_000)).toEqual([0]);
      lab.tell(from, { op: 'ended', job: lab.placed(0)!.job });
      expect(placedAfter(10)).toEqual([0, 1]);
    });
  }
});
