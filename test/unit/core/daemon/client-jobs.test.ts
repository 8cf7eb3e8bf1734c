/** Tests the limit on how many jobs a client may have at once. */
import { expect, test } from 'vitest';
import type { ControlReply } from '../../../../src/core/wire/control.ts';
import { unconstrained, createVirtualCluster } from '../../../fixtures/virtual-cluster.ts';

test.each([
  ['running', {}],
  ['pending', { wait: { gpus: 0, gpuMemoryBytes: 0, waitedMs: 0 } }],
])(
  'a client with too many %s jobs is refused, but other clients are not',
  { tags: ['slow'] },
  (_, more) => {
    const cluster = createVirtualCluster({ nodes: [{ name: 'h1' }] });
    let last: ControlReply | undefined;
    cluster.onReply = (reply) => {
      last = reply;
    };
    let count = 0;
    for (; last?.op !== 'refused'; count += 1) {
      // Only the last hundred jobs may be pending, because each request scans the whole queue.
      const constraints = { ...unconstrained, cpus: 4, ...(count >= 7900 && more) };
      cluster.send('h1', { op: 'place', id: count, constraints });
      expect(count).toBeLessThanOrEqual(10_000);
    }
    expect(last.reason).toBe(
      "dshd's job limit is reached: you have 8000 jobs; wait for some to finish",
    );
    const resumed = { op: 'resume', id: 1, node: 'h1', cpus: 1, memoryBytes: 0, runMs: 0 } as const;
    cluster.send('h1', resumed);
    expect(last).toMatchObject({ op: 'refused' });
    cluster.feed('h1', { type: 'client-opened', client: 2 });
    const request = { op: 'place', id: 1, constraints: unconstrained } as const;
    cluster.feed('h1', { type: 'request', client: 2, request });
    expect(last).toMatchObject({ op: 'placed' });
    cluster.feed('h1', { type: 'client-closed', client: 1 });
    cluster.feed('h1', { type: 'client-opened', client: 1 });
    cluster.send('h1', { op: 'place', id: 2, constraints: unconstrained });
    expect(last).toMatchObject({ op: 'placed' });
  },
);
