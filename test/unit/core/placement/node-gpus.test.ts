/** Tests that the placement of a job without GPUs has the current state of its node's GPUs. */
import { expect, test } from 'vitest';
import { needsSample } from '../../../../src/core/daemon/daemon.ts';
import type { ControlReply } from '../../../../src/core/wire/control.ts';
import { createGpuCluster } from '../../../fixtures/gpu-cluster.ts';
import { unconstrained } from '../../../fixtures/virtual-cluster.ts';

function listStates(reply: ControlReply | undefined): string[] | undefined {
  return reply?.op === 'placed' ? reply.nodeGpus?.map(({ state }) => state) : ['not placed'];
}

test.each([
  ['the only candidate', { only: ['g2'] }, 0],
  ['one of several candidates', { exclude: ['g1'] }, 0],
  ['a distant node', { exclude: ['g1'] }, 30],
])('on %s, it knows a lock that no gossip has reported yet', (_, constraints, rttMs) => {
  const { cluster, measure, run } = createGpuCluster([0, 2, 2]);
  cluster.linkRttsMs.set('g1', rttMs);
  run(10_000);
  // The next placement is then allowed to skip the replies of these nodes.
  for (const name of ['g2', 'g3']) cluster.request('g1', 'place', { only: [name], cpus: 0.1 });
  measure(new Set(['GPU-g2-0', 'GPU-g3-0']));
  expect(listStates(cluster.request('g1', 'place', constraints))).toEqual(['allocated', 'free']);
});

test('so does a job whose link has just become much slower', () => {
  const { cluster, measure } = createGpuCluster([0, 2]);
  cluster.linkRttsMs.set('g1', 800);
  measure(new Set(['GPU-g2-0']));
  expect(listStates(cluster.request('g1', 'place', { only: ['g2'] }))).toEqual([
    'allocated',
    'free',
  ]);
});

test('so does a queued job', () => {
  const { cluster, measure, request, placed } = createGpuCluster([0, 2]);
  cluster.request('g1', 'place', { only: ['g1'], cpus: 100 });
  measure(new Set(['GPU-g2-1']));
  const id = request('g1', 0, { skipsCpuWait: undefined as never });
  cluster.run(30);
  expect(listStates(placed(id))).toEqual(['free', 'allocated']);
});

test('a node without GPUs is still chosen without its reply', () => {
  const { cluster } = createGpuCluster([2, 0]);
  const replies: ControlReply[] = [];
  cluster.onReply = (reply) => replies.push(reply);
  cluster.send('g1', { op: 'place', id: 1, constraints: { ...unconstrained, only: ['g2'] } });
  expect(replies.map(listStates)).toEqual([undefined]);
});

test('a node whose reply is lost is chosen with its last list', () => {
  const { cluster } = createGpuCluster([0, 1]);
  cluster.shouldDrop = () => true;
  expect(listStates(cluster.request('g1', 'place', { only: ['g2'] }))).toEqual(['free']);
});

test('a node samples its GPUs again as soon as their job has finished', () => {
  const { cluster, request, placed, run } = createGpuCluster([0, 1]);
  const id = request('g1', 1);
  run(1000);
  const node = cluster.states.get('g2')!;
  expect(needsSample(node)).toBe(false);
  cluster.send('g1', { op: 'finished', job: placed(id)!.job, outcome: '0', pid: undefined });
  cluster.run(5);
  expect(needsSample(node)).toBe(true);
  run(1);
  expect(needsSample(node)).toBe(false);
});

test.each(['g2', 'g3'])('it prefers %s if only that node has a free GPU', (free) => {
  const { cluster, measure, run } = createGpuCluster([0, 1, 1]);
  measure(new Set([`GPU-${free === 'g2' ? 'g3' : 'g2'}-0`]));
  for (let round = 0; round < 8; round += 1) {
    run(10_000);
    expect(cluster.request('g1', 'place', { exclude: ['g1'], cpus: 0 })).toMatchObject({
      node: free,
    });
  }
});
