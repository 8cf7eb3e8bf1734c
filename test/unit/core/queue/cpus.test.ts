/** Tests jobs that are queued for a CPU, in virtual time. */
import { expect, test } from 'vitest';
import type { ControlReply } from '../../../../src/core/wire/control.ts';
import {
  unconstrained,
  createVirtualCluster,
  type VirtualCluster,
} from '../../../fixtures/virtual-cluster.ts';

const names = ['h1', 'h2', 'h3'];
const wait = { gpus: 0, gpuMemoryBytes: 0, waitedMs: 0 };

/** Runs the cluster for `seconds`, with one CPU and `runnable` processes on each node. */
function runUnderLoad(cluster: VirtualCluster, runnable: number, seconds: number): void {
  for (let sample = 0; sample < 5 * seconds; sample += 1) {
    for (const name of names) cluster.measure(name, { runnable, cpus: 1 });
    cluster.run(200);
  }
}

/** Submits a `--wait` job on h1. Returns the array that collects its responses. */
function submit(cluster: VirtualCluster, id: number): ControlReply[] {
  const replies: ControlReply[] = [];
  const before = cluster.onReply;
  cluster.onReply = (reply) => {
    if ('id' in reply && reply.id === id) replies.push(reply);
    else before(reply);
  };
  cluster.send('h1', { op: 'place', id, constraints: { ...unconstrained, wait } });
  return replies;
}

test('a --wait job takes at most one round trip if a CPU is free', () => {
  const cluster = createVirtualCluster({ nodes: names.map((name) => ({ name })) });
  runUnderLoad(cluster, 0, 5);
  const replies = submit(cluster, 1);
  cluster.run(0.5);
  expect(replies.at(-1)).toMatchObject({ op: 'placed' });
});

test('a --wait job stays pending while other programs use all CPUs', () => {
  const cluster = createVirtualCluster({ nodes: names.map((name) => ({ name })) });
  runUnderLoad(cluster, 3, 10);
  const replies = submit(cluster, 1);
  runUnderLoad(cluster, 3, 5);
  expect(replies).toMatchObject([{ op: 'pending' }]);
  runUnderLoad(cluster, 0, 5);
  expect(replies).toMatchObject([{ op: 'pending' }, { op: 'placed' }]);
});
