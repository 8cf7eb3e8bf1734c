/** Tests how clients resume their running jobs after the daemon restarts. */
import { expect, test } from 'vitest';
import { countLiveJobs } from '../../../../src/core/state/reservation-table.ts';
import { createVirtualCluster } from '../../../fixtures/virtual-cluster.ts';

const GIB = 2 ** 30;

test('a resumed job gets its reservation and memory back after its dispatcher restarts', () => {
  const cluster = createVirtualCluster({ nodes: [{ name: 'n1' }, { name: 'n2' }] });
  cluster.run(5000);
  const constraints = { only: ['n2'], memoryBytes: 6 * GIB };
  expect(cluster.request('n1', 'place', constraints)).toMatchObject({
    op: 'placed',
    node: 'n2',
    job: 1,
  });
  const reservedBytesOnN2 = (): number =>
    [...cluster.states.get('n2')!.reservations.withMemory].reduce(
      (sum, job) => sum + job.memoryBytes,
      0,
    );

  cluster.kill('n1');
  cluster.start('n1');
  cluster.run(3000);
  expect(reservedBytesOnN2()).toBe(0);

  const job = { id: 9, node: 'n2', cpus: 1, memoryBytes: 6 * GIB, runMs: 60_000, pid: 77 };
  cluster.send('n1', { op: 'resume', ...job });
  cluster.run(10_000);
  expect(reservedBytesOnN2()).toBe(6 * GIB);
  expect(countLiveJobs(cluster.states.get('n2')!.reservations)).toBe(1);

  cluster.send('n1', { op: 'finished', job: 1 });
  cluster.run(3000);
  expect(countLiveJobs(cluster.states.get('n2')!.reservations)).toBe(0);
});

test('resuming a job on a node that has left the cluster is refused', () => {
  const cluster = createVirtualCluster({ nodes: [{ name: 'n1' }] });
  const replies: unknown[] = [];
  cluster.onReply = (reply) => replies.push(reply);
  cluster.send('n1', { op: 'resume', id: 9, node: 'n2', cpus: 1, memoryBytes: 0, runMs: 0 });
  expect(replies).toMatchObject([
    { op: 'refused', id: 9, reason: 'n2 is no longer in the cluster file' },
  ]);
});
