/** Tests how a daemon lists published jobs together with its own placements. */
import { assert, beforeEach, expect, test } from 'vitest';
import { buildJobList } from '../../../../src/core/daemon/job-list.ts';
import { FINISHED_JOBS_MAX } from '../../../../src/core/jobs/job-registry.ts';
import { defaultConstraints } from '../../../../src/core/wire/constraints.ts';
import type { JobReport } from '../../../../src/core/wire/control-report.ts';
import { decodeControlRequest } from '../../../../src/core/wire/control-request.ts';
import { fakeJobReport } from '../../../fixtures/fake-reports.ts';
import { createVirtualCluster } from '../../../fixtures/virtual-cluster.ts';

let cluster: ReturnType<typeof createVirtualCluster>;
beforeEach(() => {
  cluster = createVirtualCluster({ nodes: [{ name: 'h1' }] });
});

const list = (nowMs = 0) => buildJobList(cluster.states.get('h1')!, nowMs);
const many = (length: number, fields: Partial<JobReport>) =>
  Array.from({ length }, (_, index) => ({ id: String(index), ...fields }));

function publish(rows: Partial<JobReport>[], { user = 'ann', client = 1, removed = [''] } = {}) {
  const jobs = rows.map((row) => fakeJobReport(0, row));
  const decoded = decodeControlRequest(JSON.stringify({ op: 'publish', user, jobs, removed }));
  assert(decoded.ok);
  cluster.feed('h1', { type: 'request', client, request: decoded.request });
}

test('cleans, ages, replaces and removes rows, and skips invalid ones', () => {
  publish([{ id: '1' }, { id: '2' }, { id: 'f3' }, { id: '4', cpus: -1 }]);
  publish([{ id: '1', name: 'a\nb', job: 9 }], { removed: ['2'] });
  expect(list()).toMatchObject([{ id: '1', user: 'ann', name: 'a?b', job: 0 }]);
  expect(list(5000)[0]!.placedSecondsAgo - list()[0]!.placedSecondsAgo).toBeCloseTo(5);
});

test("a client cannot change another client's unfinished rows", () => {
  publish([{ id: '1' }, { id: '2' }]);
  const before = list();
  publish([{ id: '1', command: 'forged' }], { client: 2, removed: ['2'] });
  expect(list()).toEqual(before);
});

test('only the latest finished rows outlast their connection', () => {
  publish([...many(1500, { state: 'failed' }), { id: '2000' }]);
  cluster.feed('h1', { type: 'client-closed', client: 1 });
  expect(list()).toHaveLength(FINISHED_JOBS_MAX);
});

test("bounds a client's rows, and leaves room for other clients", () => {
  const text = 'x'.repeat(200);
  publish(many(16_000, { command: text, name: text, reason: text }));
  const { length } = list();
  expect(length).toBeGreaterThan(12_000);
  expect(length).toBeLessThan(16_000);
  publish([{ id: '1' }], { user: 'bob', client: 2 });
  expect(list()).toHaveLength(length + 1);
});

test('the placement of a detached job is a row only if it has started and is unpublished', () => {
  const label = { user: 'ann', command: 'sh', detached: '41' };
  cluster.send('h1', { op: 'place', id: 1, constraints: defaultConstraints, label });
  cluster.run(100);
  expect(list()).toEqual([]);
  cluster.send('h1', { op: 'started', job: 1, pid: 9 });
  expect(list()).toMatchObject([{ id: '41', command: 'sh', state: 'running' }]);
  publish([{ id: '41', command: 'train' }]);
  expect(list()).toMatchObject([{ id: '41', command: 'train', job: 1, pid: 9 }]);
});
