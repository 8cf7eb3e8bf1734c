/** Tests the responses to `place`, and to `best`, whose client will not report the job's progress. */
import { expect, test } from 'vitest';
import { knownNodes } from '../../../../src/core/daemon/daemon.ts';
import { countChoices, createVirtualCluster } from '../../../fixtures/virtual-cluster.ts';

const names = ['h1', 'h2', 'h3', 'h4'];

test('only the daemon that chose the best node temporarily adds load to that node', () => {
  const cluster = createVirtualCluster({ nodes: names.map((name) => ({ name })) });
  const loadsOf = (name: string): number[] =>
    knownNodes(cluster.states.get(name)!, cluster.nowMs()).map(({ load }) => load);
  // Any web page could send these requests, as often as it likes.
  expect(countChoices(cluster, 'h1', 'best', 40)).toEqual({ h1: 10, h2: 10, h3: 10, h4: 10 });
  cluster.run(3000);
  expect(loadsOf('h1')).toEqual([10, 10, 10, 10]);
  for (const other of ['h2', 'h3', 'h4']) expect(loadsOf(other)).toEqual([0, 0, 0, 0]);
  cluster.run(4000);
  expect(loadsOf('h1')).toEqual([0, 0, 0, 0]);
});

test.each([0, 7, 30])('the TCP ports rank by memory weight at an RTT of %d ms', (rttMs) => {
  const nodes = [{ name: 'h1' }, { name: 'h2', memoryWeight: 1.1 }];
  const cluster = createVirtualCluster({ nodes, linkRttsMs: { h2: rttMs } });
  cluster.run(5000);
  const table = knownNodes(cluster.states.get('h1')!, cluster.nowMs());
  expect.soft(table.map(({ name }) => name)).toEqual(['h2', 'h1']);
  expect(countChoices(cluster, 'h1', 'best', 1)).toEqual({ h2: 1 });
});

test('a placement says how to reach the node and run the job', () => {
  const cluster = createVirtualCluster({
    nodes: [{ name: 'h1' }, { name: 'h2', nice: 5 }],
    linkRttsMs: { h2: 30 },
  });
  cluster.run(5000);
  const remote = cluster.request('h1', 'place', { only: ['h2'] });
  expect(remote).toMatchObject({ isLocal: false, nice: 5, rttMs: expect.closeTo(30, -1) });
  const local = cluster.request('h1', 'place', { only: ['h1'] });
  expect(local).toStrictEqual({
    op: 'placed',
    id: 2,
    job: expect.any(Number),
    node: 'h1',
    destination: 'h1',
    isLocal: true,
  });
  const wait = { gpus: 0, gpuMemoryBytes: 0, waitedMs: 0 };
  expect(cluster.request('h1', 'place', { only: ['h1'], wait })).toHaveProperty(
    'lock.totalCpus',
    4,
  );
});
