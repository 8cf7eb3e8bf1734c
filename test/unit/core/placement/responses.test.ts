/** The best node for clients that do not say what they do there, such as those of port 8282. */
import { expect, test } from 'vitest';
import { knownNodes } from '../../../../src/core/daemon.ts';
import { countChoices, createVirtualCluster } from '../../../fixtures/virtual-cluster.ts';

const names = ['h1', 'h2', 'h3', 'h4'];

test('seems busier to the daemon that named it, and to no other', () => {
  const cluster = createVirtualCluster({ nodes: names.map((name) => ({ name })) });
  const loadsOf = (name: string): number[] =>
    knownNodes(cluster.states.get(name)!, cluster.nowMs()).map(({ load }) => load);
  // A page in a browser can ask as often as it likes.
  expect(countChoices(cluster, 'h1', 'best', 40)).toEqual({ h1: 10, h2: 10, h3: 10, h4: 10 });
  cluster.run(3000);
  expect(loadsOf('h1')).toEqual([10, 10, 10, 10]);
  for (const other of ['h2', 'h3', 'h4']) expect(loadsOf(other)).toEqual([0, 0, 0, 0]);
  cluster.run(4000);
  expect(loadsOf('h1')).toEqual([0, 0, 0, 0]);
});
