/** Tests placement and queueing with submit-only nodes and nodes that cannot mount. */
import { expect, test } from 'vitest';
import { createRoster, defaultNode } from '../../../../src/core/cluster/cluster.ts';
import { countChoices, createVirtualCluster } from '../../../fixtures/virtual-cluster.ts';

const wait = { gpus: 0, gpuMemoryBytes: 0, waitedMs: 0 };

function createClusterWithLaptop() {
  const cluster = createVirtualCluster({
    nodes: [{ name: 'laptop', isSubmitOnly: true }, { name: 'server' }],
  });
  // Only the laptop's own cluster file says cpus=0.
  const server = cluster.states.get('server')!;
  server.roster = createRoster(server.roster.nodes.map(({ name }) => defaultNode(name)));
  cluster.run(6000);
  return cluster;
}

test.for(['laptop', 'server'])('%s uses a submit-only node only if it is named alone', (from) => {
  const cluster = createClusterWithLaptop();
  expect(countChoices(cluster, from, 'place', 20)).toEqual({ server: 20 });
  expect(countChoices(cluster, from, 'best', 20)).toEqual({ server: 20 });
  const place = (...only: string[]) => cluster.request(from, 'place', { only });
  expect(place('laptop', 'server')).toMatchObject({ node: 'server' });
  expect(place('laptop')).toMatchObject({ node: 'laptop' });
});

test('a queued job on a submit-only node waits for a node that is down', () => {
  const cluster = createClusterWithLaptop();
  cluster.kill('server');
  cluster.run(20_000);
  expect(cluster.request('laptop', 'place')).toMatchObject({ op: 'refused', isSubmitOnly: true });
  expect(cluster.request('laptop', 'place', { wait })).toMatchObject({ op: 'pending' });
  const nodes: string[] = [];
  cluster.onReply = (reply) => {
    if (reply.op === 'placed') nodes.push(reply.node);
  };
  cluster.run(10_000);
  cluster.start('server');
  cluster.run(10_000);
  expect(nodes).toEqual(['server']);
});

test.for([
  ['unknown', {}, 'placed'],
  ['no', {}, 'refused'],
  ['no', { wait }, 'refused'],
  ['no', { mount: 'as-root' }, 'refused'],
  ['no', { mount: 'optional' }, 'placed'],
  ['no', { only: ['h2'] }, 'placed'],
  ['root-only', {}, 'refused'],
  ['root-only', { mount: 'as-root' }, 'placed'],
] as const)('with mount support %s, a job with %j is %s', ([mountSupport, constraints, op]) => {
  const cluster = createVirtualCluster({ nodes: [{ name: 'h1' }, { name: 'h2' }] });
  cluster.measure('h2', { mountSupport });
  cluster.run(6000);
  expect(cluster.request('h1', 'place', { exclude: ['h1'], ...constraints })).toMatchObject({ op });
  expect(cluster.request('h2', 'place', { exclude: ['h1'] })).toMatchObject({ node: 'h2' });
});
