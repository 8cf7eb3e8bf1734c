/** Tests which nodes the build throttle counts. */
import { expect, test } from 'vitest';
import { selectBuildNodes } from '../../../../src/agent/placement/build-nodes.ts';
import { fakeNodeStatus } from '../../../fixtures/fake-reports.ts';

const LOCAL_CPUS = 2;
const PEER_CPUS = 8;

test.for([
  ['ok', 'ok', [], [LOCAL_CPUS, PEER_CPUS]],
  ['ok', 'submit-only', [], [LOCAL_CPUS]],
  ['ok', 'cannot-mount', [], [LOCAL_CPUS]],
  ['submit-only', 'ok', [], [PEER_CPUS]],
  // Without a usable peer, the throttle must still admit commands.
  ['submit-only', 'cannot-mount', [], [LOCAL_CPUS]],
  ['submit-only', 'down', [], [LOCAL_CPUS]],
  ['submit-only', 'ok', ['h2'], [LOCAL_CPUS]],
] as const)('local node %s, peer %s, excluded %j: CPUs %j', ([local, peer, excluded, expected]) => {
  const nodes = [
    fakeNodeStatus('h1', { self: true, state: local, cpus: LOCAL_CPUS }),
    fakeNodeStatus('h2', { self: false, state: peer, cpus: PEER_CPUS }),
  ];
  expect(selectBuildNodes(nodes, excluded, undefined).map(({ cpus }) => cpus)).toEqual(expected);
});
