import { expect, test } from 'vitest';
import { countLive } from '../../../../src/core/load/reservation-table.ts';
import { createVirtualCluster } from '../../../fixtures/virtual-cluster.ts';

const GIB = 2 ** 30;

test('a job keeps its place and its memory when the daemon that placed it restarts', () => {
  const cluster = createVirtualCluster({ nodes: [{ name: 'n1' }, { name: 'n2' }] });
  cluster.run(5000);
  const wishes = { only: ['n2'], memoryBytes: 6 * GIB };
  expect(cluster.ask('n1', 'place', wishes)).toMatchObject({ op: 'placed', node: 'n2', job: 1 });
  const promisedThere = (): number =>
    [...cluster.states.get('n2')!.ledger.withMemory].reduce((sum, job) => sum + job.memoryBytes, 0);

  cluster.kill('n1');
  cluster.start('n1');
  cluster.run(3000);
  expect(promisedThere()).toBe(0);

  const job = { id: 9, node: 'n2', cpus: 1, memoryBytes: 6 * GIB, runMs: 60_000, pid: 77 };
  cluster.tell('n1', { op: 'resume', ...job });
  cluster.run(10_000);
  expect(promisedThere()).toBe(6 * GIB);
  expect(countLive(cluster.states.get('n2')!.ledger)).toBe(1);

  cluster.tell('n1', { op: 'ended', job: 1 });
  cluster.run(3000);
  expect(countLive(cluster.states.get('n2')!.ledger)).toBe(0);
});

test('a job on a node that was removed meanwhile is refused', () => {
  const cluster = createVirtualCluster({ nodes: [{ name: 'n1' }] });
  const replies: unknown[] = [];
  cluster.onReply = (reply) => replies.push(reply);
  cluster.tell('n1', { op: 'resume', id: 9, node: 'n2', cpus: 1, memoryBytes: 0, runMs: 0 });
  expect(replies).toMatchObject([
    { op: 'refused', id: 9, reason: 'n2 is not in the cluster file any more' },
  ]);
});
