/** Tests the order in which the jobs of several users start. */
import { describe, expect, test } from 'vitest';
import { createQueueUsers, type JobSpec } from '../../../fixtures/queue-users.ts';

const gpu: JobSpec = { gpus: 1 };
const share: JobSpec = { gpus: 1, isFractional: true, gpuMemoryBytes: 35 * 2 ** 30 };
const cpu: JobSpec = { only: ['g1'] };

describe.each([
  ['g1', 'g1'],
  ['g2', 'g2'],
  ['g1', 'g2'],
  ['g2', 'g3'],
])('Anna on %s and Bob on %s', (annas, bobs) => {
  test('take turns on one GPU', () => {
    const team = createQueueUsers([1, 0, 0]);
    team.submit('anna', annas, 25, gpu);
    team.submit('bob', bobs, 2, gpu);
    team.finish(4);
    expect(team.starts).toEqual(['anna', 'bob', 'anna', 'bob', 'anna']);
  });

  test.each([
    ['GPUs', 4, gpu],
    ['GPU shares', 1, share],
    ['CPUs', 0, cpu],
  ])('each hold two of four %s, whoever has shorter jobs', (_, gpus, spec) => {
    const team = createQueueUsers([gpus, 0, 0]);
    team.submit('anna', annas, 100, spec);
    team.submit('bob', bobs, 10, spec);
    for (const user of ['anna', 'bob', 'anna']) {
      team.finish(3, user);
      expect([team.countRunning('anna'), team.countRunning('bob')]).toEqual([2, 2]);
    }
  });
});

test("thousands of pending jobs in many classes do not hide another user's job", {
  tags: ['slow'],
}, () => {
  const team = createQueueUsers([1, 0]);
  for (let size = 1; size <= 50; size += 1) {
    team.submit('anna', 'g2', 40, { ...gpu, memoryBytes: size * 2 ** 20 });
  }
  team.submit('bob', 'g2', 1, gpu);
  team.finish(1);
  expect(team.starts).toEqual(['anna', 'bob']);
});

test('holdings on other nodes and through other dispatchers count', () => {
  const team = createQueueUsers([1, 1, 0]);
  team.submit('anna', 'g2', 1, { ...gpu, only: ['g2'] });
  team.submit('bob', 'g3', 1, gpu);
  for (const from of ['g1', 'g2']) team.submit('anna', from, 5, gpu);
  team.submit('bob', 'g3', 5, gpu);
  team.finish(2, 'bob');
  expect(team.starts).toEqual(['anna', 'bob', 'bob', 'bob']);
});

test('GPUs still count after their dispatcher restarts', () => {
  const team = createQueueUsers([1, 0]);
  team.submit('bob', 'g2', 1, gpu);
  const gpus = [{ index: 0, kind: 'nvidia', id: 'GPU-0' }] as const;
  const job = { node: 'g2', cpus: 1, memoryBytes: 0, runMs: 0, gpus };
  team.lab.send('g2', { op: 'resume', id: 0, ...job, label: { user: 'anna', command: '' } });
  team.submit('anna', 'g2', 1, gpu);
  team.submit('carol', 'g2', 1, gpu);
  team.finish(1);
  expect(team.starts.at(-1)).toBe('carol');
});

test.each([
  ['GPUs', 4, gpu, { gpus: 4 }],
  ['a shared GPU', 1, share, gpu],
  ['CPUs', 0, cpu, { ...cpu, cpus: 4 }],
])(
  'a large request for %s does not starve although its user holds most',
  (_, gpus, small, large) => {
    const team = createQueueUsers([gpus, gpus]);
    team.submit('anna', 'g2', 1, { ...large, only: ['g2'] });
    team.submit('bob', 'g1', 30, small);
    team.lab.run(2000);
    team.submit('anna', 'g2', 2, { ...large, only: ['g1'] });
    team.finish(4, 'bob');
    expect(team.countRunning('bob')).toBe(4);
    team.lab.cluster.run(601_000);
    team.finish(4, 'bob');
    expect(team.countRunning('anna')).toBe(2);
  },
);

describe('the age of a detached job', () => {
  test("orders its user's own jobs, despite jitter", () => {
    const team = createQueueUsers([1, 0]);
    team.submit('anna', 'g2', 2, gpu);
    team.submit('anna', 'g1', 1, gpu);
    for (const task of [1, 2, 3]) {
      team.submit('anna', 'g2', 1, { ...gpu, detached: `41_${task}`, waitedMs: 9000 + 99 * task });
    }
    team.finish(4);
    expect(team.starts).toEqual(['anna', '41_1', '41_2', '41_3', 'anna']);
  });

  test('gives no advantage over other users', () => {
    const team = createQueueUsers([1, 0]);
    team.submit('carol', 'g2', 1, gpu);
    team.submit('bob', 'g2', 1, gpu);
    team.submit('anna', 'g2', 1, { ...gpu, detached: '41', waitedMs: 1e9 });
    team.finish(2);
    expect(team.starts).toEqual(['carol', 'bob', '41']);
  });
});

test.each([1, 32])('a freed CPU never waits for a tick with %i requests outstanding', (window) => {
  const team = createQueueUsers([0, 0, 0, 0]);
  team.submit('anna', 'g1', 16 + window, {});
  for (let round = 0; round < 100; round += 1) {
    team.finish(1);
    expect(team.countRunning('anna')).toBe(16);
    team.submit('anna', 'g1', 1, {});
  }
});
