/** Who is next, and how long a request goes on waiting. */
import { describe, expect, test } from 'vitest';
import { createGpuCluster } from '../../../fixtures/gpu-cluster.ts';

describe('a request that was accepted', () => {
  test('goes on waiting while no node lists its GPUs', () => {
    const gpus = createGpuCluster([1, 0]);
    gpus.request('g2', 1);
    gpus.run(50);
    const id = gpus.request('g2', 1);
    gpus.run(50);
    // The driver is updated.
    gpus.cluster.measure('g1', { gpus: [] });
    gpus.cluster.run(60_000);
    expect(gpus.last(id)).toMatchObject({ op: 'waiting', reason: '1 GPU: no node has that now' });
    gpus.measure();
    gpus.run(3000);
    expect(gpus.last(id)).toMatchObject({ op: 'waiting', reason: '1 GPU: 0 of 1 free at g1' });
  });
});

describe('the turn of a request', () => {
  test('is not what its client says, but in the first seconds of a daemon', () => {
    const gpus = createGpuCluster([1, 0]);
    gpus.run(10_000);
    const running = gpus.request('g1', 1);
    gpus.run(50);
    const ann = gpus.request('g1', 1);
    gpus.run(1000);
    const bob = gpus.request('g2', 1, { waitedMs: 1e12 });
    gpus.run(50);
    gpus.tell('g1', { op: 'ended', job: gpus.placed(running)!.job });
    gpus.run(50);
    expect(gpus.placed(ann)?.node).toBe('g1');
    expect(gpus.placed(bob)).toBeUndefined();
  });

  test('is kept if its command could not start', () => {
    const gpus = createGpuCluster([1, 0]);
    gpus.run(10_000);
    const first = gpus.request('g1', 1);
    gpus.run(50);
    const other = gpus.request('g2', 1);
    gpus.run(50);
    gpus.tell('g1', { op: 'ended', job: gpus.placed(first)!.job, outcome: 'not started' });
    const again = gpus.request('g1', 1, { waitedMs: 100 });
    // Another cluster may have the GPU, so it is offered only when a sample shows that it is free.
    gpus.cluster.run(50);
    expect(gpus.placed(again)).toBeUndefined();
    gpus.run(50);
    expect(gpus.placed(again)?.node).toBe('g1');
    expect(gpus.placed(other)).toBeUndefined();
  });
});
