/** Tests how daemons read resource locks, and count them together with their reservations. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { defaultNode, poolOf } from '../../../../src/core/cluster/cluster.ts';
import { knownNodes } from '../../../../src/core/daemon/daemon.ts';
import {
  formatResourceLock,
  LOCKS_MAX,
  parseResourceLocks,
  type ResourceLock,
} from '../../../../src/core/state/resource-locks.ts';
import { createGpuCluster } from '../../../fixtures/gpu-cluster.ts';
import { unconstrained } from '../../../fixtures/virtual-cluster.ts';

const GIB = 2 ** 30;
const wait = { gpus: 0, gpuMemoryBytes: 0, waitedMs: 0 };

function parse(...names: string[]): ResourceLock[] {
  const lines = names.map((name) => `0000: 00000002 00000000 00000000 0002 01 777 @${name}\n`);
  return parseResourceLocks(lines.join(''), 'default', 100, (uid) => `u${uid}`);
}

describe('the socket list', () => {
  test('yields each lock of the pool once, with its owner', () => {
    const name = 'dsh-job/default/7/2/1024/1000/55/40';
    expect(parse(name, name, 'dsh-job/other/8/2/1024/1000/56/40')).toEqual([
      { id: 7, cpus: 2, memoryBytes: GIB, uid: 1000, user: 'u1000', heldMs: 60_000 },
    ]);
  });

  test.each([
    '7/2/1024/1000/55',
    '7/2/1024/1000/55/40/1',
    '7/-2/1024/1000/55/40',
    '7/1e9/1024/1000/55/40',
    '7/99999/1024/1000/55/40',
    '7/2/NaN/1000/55/40',
    '7/2/1024/4294967296/55/40',
    '7/2/1024/1000/55/40\u001b[2J',
  ])('ignores the malformed lock %j', (fields) => {
    expect(parse(`dsh-job/default/${fields}`)).toEqual([]);
  });

  test('yields a bounded number of locks', () => {
    const names = Array.from(
      { length: 2 * LOCKS_MAX },
      (_, id) => `dsh-job/default/${id}/1/1/1/1/1`,
    );
    expect(parse(...names)).toHaveLength(LOCKS_MAX);
  });
});

test('a Slurm allocation has its own pool', () => {
  const node = defaultNode('a');
  const inJob = { ...node, destination: 'slurm:17@a' };
  expect([node, inJob, { ...inJob, pool: 'p' }].map(poolOf)).toEqual(['default', 'slurm-17', 'p']);
});

test('a lock is formatted in millicpus and MiB', () => {
  const grant = { id: 7, pool: 'p', totalCpus: 3.5, totalBytes: GIB };
  expect(formatResourceLock(grant, { cpus: 0.29, memoryBytes: GIB / 2 })).toBe(
    'p/7/290,4000/512,1028',
  );
});

/** g2 has four CPUs and 16 GiB, of which 8 are free. The jobs are idle. */
function createLab() {
  const lab = createGpuCluster([0, 0, 0]);
  const { cluster } = lab;
  const run = (ms: number): void => {
    for (let elapsedMs = 0; elapsedMs < ms; elapsedMs += 200) {
      cluster.measure('g2', {});
      cluster.run(200);
    }
  };
  const hold = (...locks: Pick<ResourceLock, 'id' | 'cpus' | 'memoryBytes'>[]): void =>
    void cluster.locks.set(
      'g2',
      locks.map((lock) => ({ uid: 1000, user: 'ann', heldMs: 600_000, ...lock })),
    );
  const submit = (from: string, id: number, cpus: number, memoryBytes: number): void => {
    const constraints = { ...unconstrained, only: ['g2'], cpus, memoryBytes, wait };
    lab.send(from, { op: 'place', id, constraints });
    cluster.run(10);
  };
  const start = (from: string, cpus: number, memoryBytes: number) => {
    submit(from, 1, cpus, memoryBytes);
    const { job, lock } = lab.placed(1)!;
    hold({ id: lock!.id, cpus, memoryBytes });
    lab.send(from, { op: 'started', job });
    return { job, lockId: lock!.id };
  };
  const status = () =>
    knownNodes(cluster.states.get('g3')!, cluster.nowMs()).find(({ name }) => name === 'g2')!;
  return { ...lab, run, hold, submit, start, status };
}

describe.each(['g1', 'g2'])('a job from %s', (from) => {
  test('counts once, and frees its resources without waiting for a sample', () => {
    const lab = createLab();
    const { job } = lab.start(from, 2, 6 * GIB);
    lab.run(60_000);
    expect(lab.status()).toMatchObject({ jobs: 1, load: 2 });
    expect(lab.status().freeBytes / GIB).toBeCloseTo(8, 1);
    lab.submit('g3', 2, 4, 0);
    expect(lab.placed(2)).toBeUndefined();
    lab.hold();
    lab.send(from, { op: 'finished', job });
    lab.cluster.run(1);
    expect(lab.placed(2)).toBeDefined();
  });

  test('keeps its resources until its processes are gone, even if it is released at once', () => {
    const lab = createLab();
    const { job } = lab.start(from, 4, 0);
    lab.submit('g3', 2, 1, 0);
    lab.send(from, { op: 'finished', job });
    lab.run(10_000);
    expect(lab.placed(2)).toBeUndefined();
    lab.hold();
    lab.run(200);
    expect(lab.placed(2)).toBeDefined();
  });

  test('counts once after its dispatcher has restarted', () => {
    const lab = createLab();
    const { lockId } = lab.start(from, 2, 0);
    lab.cluster.kill(from);
    lab.cluster.start(from);
    lab.run(5000);
    expect(lab.status()).toMatchObject({ jobs: 1, load: 2, foreignJobs: [{ cpus: 2 }] });
    const job = { node: 'g2', cpus: 2, memoryBytes: 0, lockId } as const;
    lab.send(from, { op: 'resume', id: 2, ...job, runMs: 0, pid: undefined, label: undefined });
    lab.run(10_000);
    expect(lab.status()).toMatchObject({ jobs: 1, load: 2 });
    expect(lab.status().foreignJobs).toBeUndefined();
  });
});

test.each([
  ['CPUs', 3, 0],
  ['memory', 0, 5 * GIB],
])(
  'a job keeps its %s through an hour of partition and a restart',
  { tags: ['slow'] },
  (_, cpus, memoryBytes) => {
    const lab = createLab();
    const { job, lockId } = lab.start('g1', cpus, memoryBytes);
    const other = { id: 0, cpus: 0, memoryBytes: 7 * GIB, uid: 1001, user: 'bo' };
    lab.hold({ id: lockId, cpus, memoryBytes }, other);
    lab.run(2000);
    lab.submit('g3', 2, cpus, memoryBytes);
    lab.cluster.shouldDrop = (from, to) => from === 'g1' || to === 'g1';
    lab.run(20_000);
    lab.cluster.kill('g2');
    lab.cluster.start('g2');
    lab.cluster.run(3_600_000);
    expect(lab.lastReply(2)).toMatchObject({ op: 'pending' });
    expect(lab.status().foreignJobs).toContainEqual({
      uid: 1000,
      user: 'ann',
      jobs: 1,
      cpus,
      memoryBytes,
    });
    lab.cluster.shouldDrop = () => false;
    lab.run(60_000);
    expect(lab.placed(2)).toBeUndefined();
    expect(lab.status()).toMatchObject({ jobs: 2, foreignJobs: [{ user: 'bo' }] });
    expect(lab.cluster.states.get('g1')!.registry.unfinished.has(job)).toBe(true);
    lab.hold(other);
    lab.send('g1', { op: 'finished', job });
    lab.cluster.run(1);
    expect(lab.placed(2)).toBeDefined();
  },
);

test("the pending reason names the owner of another cluster's job", () => {
  const lab = createLab();
  lab.submit('g1', 1, 4, 9 * GIB);
  lab.hold({ id: 5, cpus: 1, memoryBytes: GIB }, { id: 6, cpus: 1, memoryBytes: 0 });
  lab.run(5000);
  expect(lab.lastReply(1)).toMatchObject({
    reason:
      '4 CPUs and 9GiB of memory: ann holds 2 CPUs and 1GiB on g2 for 2 jobs from another cluster or an unreachable caller',
  });
});

test('extreme locks only make the node look full, and only while they exist', async () => {
  const lab = createLab();
  const number = (digits: number) => fc.constantFrom(0, 1, 10 ** digits - 1);
  const name = fc
    .tuple(number(10), number(4), number(9), fc.nat(), fc.nat(999), number(10))
    .map((fields) => `dsh-job/default/${fields.join('/')}`);
  const property = fc.property(fc.array(name, { minLength: 1, size: 'large' }), (names) => {
    lab.cluster.locks.set('g2', parse(...names));
    lab.run(3000);
    expect(lab.status()).toMatchObject({ cpus: 4, foreignJobs: expect.any(Array) });
    expect(lab.cluster.states.get('g3')!.counters.refused.oversized).toBe(0);
  });
  await fc.assert(property, { numRuns: 20 });
  lab.hold();
  lab.run(2000);
  expect(lab.status()).toMatchObject({ state: 'ok', jobs: 0, load: 0 });
});
