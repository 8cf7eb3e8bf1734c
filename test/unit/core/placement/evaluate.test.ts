/** Tests how a node's report, the jobs sent to it and its failures add up to its status. */
import { assert, expect, test } from 'vitest';
import { createRoster, defaultNode } from '../../../../src/core/cluster/cluster.ts';
import type { Measurement } from '../../../../src/core/state/daemon-state.ts';
import { evaluateNodes } from '../../../../src/core/placement/candidates.ts';
import {
  createEvaluationContext,
  evaluateNode,
  hasFreeCpu,
} from '../../../../src/core/placement/evaluate.ts';
import { listNodeStatuses } from '../../../../src/core/placement/responses.ts';
import {
  createVirtualCluster,
  unconstrained,
  type VirtualCluster,
} from '../../../fixtures/virtual-cluster.ts';

const GIB = 2 ** 30;
/** Load reports round their sizes. */
const about = (bytes: number): unknown => expect.closeTo(bytes, -8);
const nodes = [{ name: 'h1' }, { name: 'h2' }];

function createCluster(measurementOfH2: Partial<Measurement> = {}): VirtualCluster {
  const cluster = createVirtualCluster({ nodes });
  cluster.measure('h2', measurementOfH2);
  cluster.run(4000);
  return cluster;
}

function list(cluster: VirtualCluster, constraints = {}) {
  const request = { client: 1, constraints: { ...unconstrained, ...constraints } };
  return listNodeStatuses(cluster.states.get('h1')!, request, cluster.nowMs());
}

function evaluateH2(cluster: VirtualCluster, constraints = {}, isReserved = false) {
  const state = cluster.states.get('h1')!;
  const index = state.roster.indexByName.get('h2')!;
  const request = { client: 1, constraints: { ...unconstrained, ...constraints } };
  return evaluateNode(
    createEvaluationContext(state, request, cluster.nowMs(), isReserved ? index : undefined),
    index,
  );
}

test.for<[Partial<Measurement>, object, string, string]>([
  [{}, {}, 'ok', '^$'],
  [{}, { only: ['h1'] }, 'ok', 'not selected by -H'],
  [{ isDrained: true }, {}, 'draining', 'drain'],
  [{ mountSupport: 'no' }, {}, 'cannot-mount', 'cannot mount your files'],
  [{ memoryPressure: 0.5 }, {}, 'low-memory', 'under memory pressure'],
  [{}, { memoryBytes: 7.5 * GIB }, 'low-memory', 'memory'],
  [{ freeBytes: 2 * GIB, totalBytes: 512 * GIB }, {}, 'ok', '^$'],
  [{ freeBytes: GIB / 2, totalBytes: GIB }, {}, 'ok', '^$'],
])('a node with %j, for a job with %j, is %s', ([measurement, constraints, state, note]) => {
  const h2 = list(createCluster(measurement), constraints).find(({ self }) => !self);
  expect(h2).toMatchObject({ state, note: expect.stringMatching(note) });
});

test('a node whose report is stale is down', () => {
  const cluster = createCluster();
  // In a small cluster, a report would otherwise be dropped as soon as it is stale.
  Object.assign(cluster.states.get('h1')!, { dropAfterTicks: 10 });
  cluster.kill('h2');
  cluster.run(7000);
  expect(evaluateH2(cluster).exclusion).toBe('stale');
  expect(list(cluster)[1]).toMatchObject({
    state: 'down',
    cost: null,
    note: expect.stringMatching(/^last seen/),
  });
  expect(list(cluster)[1]).not.toHaveProperty('rttMs');
});

test('a node that ssh could not reach is avoided, but not forever', () => {
  const cluster = createCluster();
  const reply = cluster.request('h1', 'place', { only: ['h2'] });
  assert(reply.op === 'placed');
  cluster.send('h1', { op: 'unreachable', job: reply.job });
  const { state, note } = list(cluster)[1]!;
  expect(state).toBe('unreachable');
  expect(note).toBe('unreachable by the remote shell, retrying in 1.5s');
  cluster.run(1000);
  expect(evaluateH2(cluster).exclusion).toBe('unreachable');
  cluster.run(1000);
  expect(evaluateH2(cluster).exclusion).toBeUndefined();
});

test.for([NaN, Infinity, -Infinity])('a policy rejects a node with the cost %d', (cost) => {
  const cluster = createVirtualCluster({ nodes, policy: { name: 'custom', cost: () => cost } });
  for (const op of ['place', 'best'] as const) {
    expect(cluster.request('h1', op)).toEqual({
      op: 'refused',
      id: expect.any(Number),
      reason:
        'no node can run the command (h1: rejected by the policy; h2: rejected by the policy)',
    });
  }
});

test('a job counts against its node before the node reports it, but not against itself', () => {
  const cluster = createCluster();
  const job = { only: ['h2'], cpus: 3, memoryBytes: 2 * GIB };
  cluster.request('h1', 'place', job);
  const evaluation = evaluateH2(cluster, job);
  expect(evaluation.node).toMatchObject({
    load: 3,
    loadavg: 3,
    jobs: 1,
    freeBytes: about(6 * GIB),
  });
  expect([1, 2].map((cpus) => hasFreeCpu(evaluation, { ...job, cpus }))).toEqual([true, false]);
  expect(evaluateH2(cluster, job, true).node).toMatchObject({
    load: 0,
    jobs: 0,
    freeBytes: about(8 * GIB),
  });
});

test("a finished job is no longer subtracted from its node's later reports", () => {
  const cluster = createCluster();
  const reply = cluster.request('h1', 'place', { only: ['h2'], memoryBytes: 2 * GIB });
  assert(reply.op === 'placed');
  cluster.run(10);
  cluster.send('h1', { op: 'finished', job: reply.job });
  cluster.run(10);
  cluster.request('h1', 'place', { only: ['h2'] });
  cluster.run(10);
  expect(evaluateH2(cluster).node).toMatchObject({ jobs: 1, freeBytes: about(8 * GIB) });
});

test('an excluded node has no free CPU', () => {
  expect(hasFreeCpu(evaluateH2(createCluster(), { exclude: ['h2'] }), unconstrained)).toBe(false);
});

test('a last resort is listed after costlier nodes, but before excluded ones', () => {
  const cluster = createVirtualCluster({ nodes: [...nodes, { name: 'h3', speed: 0.5 }] });
  cluster.measure('h2', { isDrained: true });
  cluster.run(4000);
  expect(list(cluster, { exclude: ['h1'] }).map(({ name }) => name)).toEqual(['h3', 'h2', 'h1']);
});

test('the sample of a large cluster starts anywhere, and grows if few nodes are usable', () => {
  const cluster = createCluster();
  const state = cluster.states.get('h1')!;
  const peers = Array.from({ length: 599 }, (_, index) => defaultNode(`n${index}`));
  const { self } = state.cluster;
  cluster.shouldDrop = () => true;
  cluster.feed('h1', {
    type: 'configured',
    cluster: { ...state.cluster, peers, roster: createRoster([self, ...peers]) },
    policy: state.policy,
  });
  const sample = (start: number, only: string[] = []) => {
    const request = { client: 1, constraints: { ...unconstrained, only } };
    const context = createEvaluationContext(state, request, cluster.nowMs());
    return evaluateNodes(context, () => start).map(({ node }) => node.name);
  };
  expect(new Set(sample(0)).size).toBe(600);
  expect(sample(0)[0]).not.toBe(sample(0.5)[0]);
  expect(sample(0, ['n7', 'unknown'])).toEqual(['n7']);
});
