/** Tests how pending jobs keep their position in the queue. */
import { describe, expect, test } from 'vitest';
import { createGpuCluster } from '../../../fixtures/gpu-cluster.ts';

describe('a queued job', () => {
  test('stays pending while no node lists its GPUs', () => {
    const gpus = createGpuCluster([1, 0]);
    gpus.request('g2', 1);
    gpus.run(50);
    const id = gpus.request('g2', 1);
    gpus.run(50);
    // Simulate a driver update.
    gpus.cluster.measure('g1', { gpus: [] });
    gpus.cluster.run(60_000);
    expect(gpus.lastReply(id)).toMatchObject({
      op: 'pending',
      reason: '1 GPU: no suitable node is available',
    });
    gpus.measure();
    gpus.run(3000);
    expect(gpus.lastReply(id)).toMatchObject({ op: 'pending', reason: '1 GPU: 0 of 1 free on g1' });
  });
});

describe('the queue position of a job', () => {
  test('ignores the time in the queue that its client reports, once the daemon has finished starting', () => {
    const gpus = createGpuCluster([1, 0]);
    gpus.run(10_000);
    const running = gpus.request('g1', 1);
    gpus.run(50);
    const ann = gpus.request('g1', 1);
    gpus.run(1000);
    const bob = gpus.request('g2', 1, { waitedMs: 1e12 });
    gpus.run(50);
    gpus.send('g1', { op: 'finished', job: gpus.placed(running)!.job });
    gpus.run(50);
    expect(gpus.placed(ann)?.node).toBe('g1');
    expect(gpus.placed(bob)).toBeUndefined();
  });

  test('is retained if its command failed to start', () => {
    const gpus = createGpuCluster([1, 0]);
    gpus.run(10_000);
    const first = gpus.request('g1', 1);
    gpus.run(50);
    const other = gpus.request('g2', 1);
    gpus.run(50);
    gpus.send('g1', { op: 'finished', job: gpus.placed(first)!.job, outcome: 'not started' });
    const again = gpus.request('g1', 1, { waitedMs: 100 });
    // Another cluster may be using the GPU, so it is offered only once a sample shows it to be
    // free.
    gpus.cluster.run(50);
    expect(gpus.placed(again)).toBeUndefined();
    gpus.run(50);
    expect(gpus.placed(again)?.node).toBe('g1');
    expect(gpus.placed(other)).toBeUndefined();
  });
});
