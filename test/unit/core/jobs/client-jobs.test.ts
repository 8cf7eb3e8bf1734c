/** How many jobs a client may have at a time. */
import { expect, test } from 'vitest';
import type { ControlReply } from '../../../../src/core/wire/control.ts';
import { anywhere, createVirtualCluster } from '../../../fixtures/virtual-cluster.ts';

test.each([
  ['run', {}],
  ['wait', { wait: { gpus: 0, gpuMemoryBytes: 0, waitedMs: 0 } }],
])('a client whose jobs %s without end is refused, and others are not', (_, more) => {
  const cluster = createVirtualCluster({ nodes: [{ name: 'h1' }] });
  const wishes = { ...anywhere, cpus: 4, ...more };
  let last: ControlReply | undefined;
  cluster.onReply = (reply) => (last = reply);
  let count = 0;
  for (; last?.op !== 'refused'; count += 1) {
    cluster.tell('h1', { op: 'place', id: count, wishes });
    expect(count).toBeLessThanOrEqual(10_000);
  }
  expect(last.reason).toBe(
    'dshd keeps no more jobs at a time, and you have 8000: wait until some have ended',
  );
  const resumed = { op: 'resume', id: 1, node: 'h1', cpus: 1, memoryBytes: 0, runMs: 0 } as const;
  cluster.tell('h1', resumed);
  expect(last).toMatchObject({ op: 'refused' });
  cluster.feed('h1', { type: 'client-opened', client: 2 });
  const request = { op: 'place', id: 1, wishes: anywhere } as const;
  cluster.feed('h1', { type: 'request', client: 2, request });
  expect(last).toMatchObject({ op: 'placed' });
  cluster.feed('h1', { type: 'client-closed', client: 1 });
  cluster.feed('h1', { type: 'client-opened', client: 1 });
  cluster.tell('h1', { op: 'place', id: 2, wishes: anywhere });
  expect(last).toMatchObject({ op: 'placed' });
});
