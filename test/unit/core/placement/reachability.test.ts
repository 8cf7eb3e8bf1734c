/** Tests what the daemon tells a client whose job stays local for lack of any other node. */
import { assert, expect, test } from 'vitest';
import type { JobConstraints } from '../../../../src/core/wire/constraints.ts';
import { createVirtualCluster, type VirtualCluster } from '../../../fixtures/virtual-cluster.ts';

type PeerState = 'ok' | 'down' | 'never-seen' | 'cannot-mount' | 'submit-only';

const UNREACHABLE = 'no other node is reachable';
const CANNOT_MOUNT = 'no reachable node can mount your files';

/** Returns a cluster of an idle node `local` and busy peers, each named after its state. */
function createCluster(peers: readonly PeerState[]): VirtualCluster {
  const cluster = createVirtualCluster({
    nodes: ['local', ...peers].map((name) => ({
      name,
      ...(name === 'submit-only' && { isSubmitOnly: true }),
    })),
  });
  cluster.shouldDrop = (from) => from === 'never-seen';
  for (const name of peers) {
    cluster.measure(name, { runnable: 8, mountSupport: name === 'cannot-mount' ? 'no' : 'yes' });
  }
  cluster.run(6000);
  if (peers.includes('down')) cluster.kill('down');
  cluster.run(20_000);
  return cluster;
}

function requestIsolation(cluster: VirtualCluster, constraints: Partial<JobConstraints> = {}) {
  const reply = cluster.request('local', 'place', constraints);
  assert(reply.op === 'placed' && reply.isLocal);
  return reply.isolation;
}

test.for<[PeerState[], Partial<JobConstraints>, string | undefined]>([
  [[], {}, undefined],
  [['submit-only'], {}, undefined],
  [['down', 'ok'], {}, undefined],
  [['down'], {}, UNREACHABLE],
  [['never-seen'], {}, UNREACHABLE],
  [['down', 'submit-only'], {}, UNREACHABLE],
  [['down'], { only: ['local'] }, undefined],
  [['down', 'ok'], { only: ['local', 'down'] }, UNREACHABLE],
  [['cannot-mount', 'down'], {}, CANNOT_MOUNT],
  [['cannot-mount'], { mount: 'optional' }, undefined],
])('with peers %j, a local job with %j gets the notice: %s', ([peers, constraints, notice]) => {
  expect(requestIsolation(createCluster(peers), constraints)).toBe(notice);
});

test('a peer that gossips counts as unreachable after the client has failed to reach it', () => {
  const cluster = createCluster(['ok']);
  const reply = cluster.request('local', 'place', { only: ['ok'] });
  assert(reply.op === 'placed');
  cluster.send('local', { op: 'unreachable', job: reply.job });
  expect(requestIsolation(cluster)).toBe(UNREACHABLE);
});
