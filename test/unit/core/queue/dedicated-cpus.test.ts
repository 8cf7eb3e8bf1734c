/**
 * Tests jobs that reserve CPUs with `--cpus`. The CPUs stay reserved whether or not a job uses
 * them.
 */
import { describe, expect, test } from 'vitest';
import { createGpuCluster } from '../../../fixtures/gpu-cluster.ts';
import { unconstrained } from '../../../fixtures/virtual-cluster.ts';

/** g2 has four CPUs, and the jobs leave them idle. */
describe.each(['g1', 'g2'])('jobs from %s with dedicated CPUs', (from) => {
  function request(counts: readonly number[]) {
    const lab = createGpuCluster([0, 0]);
    for (const [id, cpus] of counts.entries()) {
      const wait = { gpus: 0, gpuMemoryBytes: 0, waitedMs: 0 };
      lab.send(from, {
        op: 'place',
        id,
        constraints: { ...unconstrained, only: ['g2'], cpus, wait },
      });
      lab.run(10);
      const placed = lab.placed(id);
      if (placed) lab.send(from, { op: 'started', job: placed.job });
    }
    const placedAfter = (ms: number): readonly number[] => {
      lab.run(ms);
      return [...counts.keys()].filter((id) => lab.placed(id));
    };
    return { lab, placedAfter };
  }

  test('never oversubscribe the node, and the next starts when one finishes', () => {
    const { lab, placedAfter } = request([2, 1, 1, 1, 1]);
    expect(placedAfter(60_000)).toEqual([0, 1, 2]);
    lab.send(from, { op: 'finished', job: lab.placed(1)!.job });
    expect(placedAfter(10)).toEqual([0, 1, 2, 3]);
  });

  test.each([
    [
      'did not wait for them',
      { wait: { gpus: 1, gpuMemoryBytes: 0, waitedMs: 0, skipsCpuWait: true as const } },
    ],
    ['have a GPU', { wait: { gpus: 1, gpuMemoryBytes: 0, waitedMs: 0 } }],
  ])('retain their CPUs even if they %s', (_, more) => {
    const lab = createGpuCluster([0, 1]);
    const constraints = {
      ...unconstrained,
      only: ['g2'],
      cpus: 4,
    } as const;
    lab.send(from, { op: 'place', id: 0, constraints: { ...constraints, ...more } });
    lab.run(1000);
    const { job } = lab.placed(0)!;
    lab.send(from, { op: 'started', job });
    const wait = { gpus: 0, gpuMemoryBytes: 0, waitedMs: 0 };
    lab.send(from, { op: 'place', id: 1, constraints: { ...constraints, wait } });
    lab.run(60_000);
    expect(lab.placed(1)).toBeUndefined();
    lab.send(from, { op: 'finished', job });
    lab.run(10_000);
    expect(lab.placed(1)).toBeDefined();
  });

  test('do not overtake a larger job', () => {
    const { lab, placedAfter } = request([2, 4, 1]);
    expect(placedAfter(10_000)).toEqual([0]);
    lab.send(from, { op: 'finished', job: lab.placed(0)!.job });
    expect(placedAfter(10_000)).toEqual([0, 1]);
  });

  test('start on a node that a user has drained only if they were submitted on that node', () => {
    const { lab, placedAfter } = request([4, 4]);
    lab.cluster.measure('g2', { isDrained: true });
    lab.send(from, { op: 'finished', job: lab.placed(0)!.job });
    expect(placedAfter(10_000)).toEqual(from === 'g2' ? [0, 1] : [0]);
  });

  if (from === 'g1') {
    test('retain their CPUs after their node restarts or is partitioned', () => {
      const { lab, placedAfter } = request([4, 4]);
      lab.cluster.kill('g2');
      lab.cluster.start('g2');
      expect(placedAfter(30_000)).toEqual([0]);
      lab.cluster.shouldDrop = () => true;
      lab.run(60_000);
      lab.cluster.shouldDrop = () => false;
      expect(placedAfter(30_000)).toEqual([0]);
      lab.send(from, { op: 'finished', job: lab.placed(0)!.job });
      expect(placedAfter(10)).toEqual([0, 1]);
    });
  }
});
