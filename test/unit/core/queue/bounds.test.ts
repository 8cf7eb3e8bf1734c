/** Tests the bounds on concurrency, with jobs that never add to the measured load. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { JobConstraints, QueueOptions } from '../../../../src/core/wire/constraints.ts';
import { createGpuCluster } from '../../../fixtures/gpu-cluster.ts';
import { unconstrained } from '../../../fixtures/virtual-cluster.ts';

const GIB = 2 ** 30;

/** Jobs are submitted on g1 and run on g2, which has four CPUs, 8 GiB of free memory and one GPU. */
function start() {
  const lab = createGpuCluster([0, 1]);
  let lastId = 0;
  function submit(
    count: number,
    resources: Partial<JobConstraints> = {},
    options: Partial<QueueOptions> = {},
  ): number[] {
    const wait = { gpus: 0, gpuMemoryBytes: 0, waitedMs: 0, ...options };
    const ids = Array.from({ length: count }, (_, index) => lastId + 1 + index);
    lastId += ids.length;
    for (const id of ids) {
      lab.send('g1', {
        op: 'place',
        id,
        constraints: { ...unconstrained, only: ['g2'], ...resources, wait },
      });
    }
    return ids;
  }
  /** Starts the jobs that get a node, and returns them once their reservations have left the load. */
  function settle(ids: readonly number[]): number[] {
    lab.run(200);
    const listPlaced = () => ids.filter((id) => lab.placed(id));
    for (const id of listPlaced()) lab.send('g1', { op: 'started', job: lab.placed(id)!.job });
    lab.run(4000);
    return listPlaced();
  }
  const finish = (id: number) => lab.send('g1', { op: 'finished', job: lab.placed(id)!.job });
  return { lab, submit, settle, finish };
}

test.for([
  [1, 4],
  [1.5, 2],
  [0.3, 13],
  [0.1, 40],
  [0, 60],
] as const)('of 60 jobs with %d CPUs, %d run', ([cpus, count]) => {
  const { submit, settle } = start();
  expect(settle(submit(60, { cpus }))).toHaveLength(count);
});

test('on a full node, only jobs without a CPU request start', () => {
  const { submit, settle } = start();
  settle(submit(5));
  expect(settle(submit(1, {}, { gpus: 1 }))).toHaveLength(0);
  expect(settle(submit(1, {}, { gpus: 1, skipsCpuWait: true }))).toHaveLength(1);
  expect(settle(submit(1, { cpus: 0 }))).toHaveLength(1);
});

test('a job that waits for a GPU leaves the CPUs to others', () => {
  const { lab, submit, settle } = start();
  lab.measure(new Set(['GPU-g2-0']));
  settle(submit(3, { cpus: 4 }, { gpus: 1 }));
  expect(settle(submit(4))).toHaveLength(4);
});

test("on a full node, nested jobs all run, within their parent's CPUs", {
  tags: ['slow'],
}, async () => {
  const sizes = fc.array(fc.constantFrom(0.5, 1, 2, 4), { minLength: 1, maxLength: 6 });
  const property = fc.property(fc.constantFrom(1, 2, 4), sizes, (parentCpus, childCpus) => {
    const { submit, settle, finish } = start();
    // The pending ones among these have claims on all CPUs and memory.
    settle(
      Array.from(
        { length: 60 },
        (_, at) => submit(1, { cpus: parentCpus, memoryBytes: GIB + at })[0]!,
      ),
    );
    const parent = { id: 'first', cpus: parentCpus, depth: 1 };
    const children = new Map(
      childCpus.map((cpus) => [submit(1, { cpus, memoryBytes: GIB / 8 }, { parent })[0]!, cpus]),
    );
    while (children.size > 0) {
      const running = settle([...children.keys()]);
      const usedCpus = running.map((id) => children.get(id)!).filter((cpus) => cpus <= parentCpus);
      expect(running.length).toBeGreaterThan(0);
      expect(usedCpus.reduce((sum, cpus) => sum + cpus, 0)).toBeLessThanOrEqual(parentCpus);
      expect(running.length - usedCpus.length).toBeLessThanOrEqual(1);
      finish(running[0]!);
      children.delete(running[0]!);
    }
  });
  await fc.assert(property, { numRuns: 15 });
});

test('the large children of small parents start one at a time, and can nest again', () => {
  const { submit, settle } = start();
  const nest = (id: number, depth: number) =>
    submit(1, { cpus: 4 }, { parent: { id: String(id), cpus: 0.5, depth } });
  const parents = settle(submit(8, { cpus: 0.5 }));
  expect(settle(parents.flatMap((id) => nest(id, 1)))).toHaveLength(1);
  expect(settle(nest(0, 3))).toHaveLength(1);
});

test('fractional jobs do not starve a job of one CPU', () => {
  const { submit, settle, finish } = start();
  const running = settle(submit(8, { cpus: 0.5 }));
  const ids = [...submit(1), ...submit(8, { cpus: 0.5 })];
  finish(running[0]!);
  expect(settle(ids)).toEqual([]);
  finish(running[1]!);
  expect(settle(ids)).toEqual([ids[0]]);
});

test('a node that is down counts toward what can be requested', () => {
  const { lab, submit } = start();
  lab.cluster.kill('g2');
  lab.run(60_000);
  expect([4, 5].map((cpus) => lab.lastReply(submit(1, { cpus })[0]!))).toMatchObject([
    { op: 'pending', reason: '4 CPUs: no suitable node is available' },
    { op: 'refused', reason: 'unsatisfiable request for 5 CPUs: more than g2 has' },
  ]);
});

test('a request waits for a node of unknown size, and fails if that is too small', () => {
  const { lab, submit } = start();
  for (const name of lab.names) lab.cluster.kill(name);
  lab.cluster.start('g1');
  lab.cluster.run(600_000);
  const ids = [4, 5].flatMap((cpus) => submit(1, { cpus }));
  expect(ids.map(lab.lastReply)).toMatchObject([{ op: 'pending' }, { op: 'pending' }]);
  lab.cluster.start('g2');
  lab.run(5000);
  expect(ids.map(lab.lastReply)).toMatchObject([{ op: 'placed' }, { op: 'refused' }]);
});
