/** Tests the job registry, and the sanitizing of the job details that clients report. */
import { describe, expect, it } from 'vitest';
import {
  createJobRegistry,
  FINISHED_JOBS_MAX,
  listPlacements,
  registerFinish,
  registerJob,
  registerStart,
} from '../../../../src/core/jobs/job-registry.ts';
import { decodeControlReply } from '../../../../src/core/wire/control.ts';
import { decodeControlRequest } from '../../../../src/core/wire/control-request.ts';
import { createVirtualCluster } from '../../../fixtures/virtual-cluster.ts';

const place = (job: number): Parameters<typeof registerJob>[1] => ({
  job,
  node: 'h2',
  cpus: 1,
  placedMs: 1000 * job,
});
const label = { user: 'ann', command: 'gcc -c a.c', clientPid: 77 };

describe('the job registry', () => {
  it('reports when a job was placed, started and finished, and its outcome', () => {
    const registry = createJobRegistry();
    registerJob(registry, place(1), label);
    expect(listPlacements(registry, 2000)).toEqual([
      { id: 'f1', state: 'running', job: 1, node: 'h2', ...label, cpus: 1, placedSecondsAgo: 1 },
    ]);
    registerStart(registry, 1, 4711, 2500);
    registerFinish(registry, 1, 'SIGKILL', 3000);
    expect(listPlacements(registry, 4000)).toEqual([
      {
        id: 'f1',
        state: 'failed',
        job: 1,
        node: 'h2',
        ...label,
        cpus: 1,
        placedSecondsAgo: 3,
        startedSecondsAgo: 1.5,
        finishedSecondsAgo: 1,
        outcome: 'SIGKILL',
        pid: 4711,
      },
    ]);
  });

  it('lists running jobs before finished ones, each newest first', () => {
    const registry = createJobRegistry();
    for (const job of [1, 2, 3, 4]) registerJob(registry, place(job));
    registerFinish(registry, 3, '0', 9000);
    registerFinish(registry, 1, undefined, 9500);
    expect(listPlacements(registry, 9999).map(({ job }) => job)).toEqual([4, 2, 1, 3]);
  });

  it(`retains all running jobs and the last ${FINISHED_JOBS_MAX} finished ones`, () => {
    const registry = createJobRegistry();
    const total = 3 * FINISHED_JOBS_MAX + 7;
    for (let job = 1; job <= total; job += 1) {
      registerJob(registry, place(job));
      if (job > 5) registerFinish(registry, job, '0', 1000 * job);
    }
    const jobs = listPlacements(registry, 0).map(({ job }) => job);
    expect(jobs.slice(0, 7)).toEqual([5, 4, 3, 2, 1, total, total - 1]);
    expect(jobs).toHaveLength(5 + FINISHED_JOBS_MAX);
    expect(jobs.at(-1)).toBe(total - FINISHED_JOBS_MAX + 1);
  });

  it('ignores updates for unknown jobs', () => {
    const registry = createJobRegistry();
    registerStart(registry, 7, 1, 0);
    registerFinish(registry, 7, '0', 0);
    expect(listPlacements(registry, 0)).toEqual([]);
  });
});

describe('a daemon', () => {
  it('lists a job as disconnected until it is connected again or finishes', () => {
    const cluster = createVirtualCluster({ nodes: [{ name: 'h1' }, { name: 'h2' }] });
    const constraints = { only: ['h2'], exclude: [], cpus: 1, memoryBytes: 0 };
    for (const id of [1, 2, 3]) cluster.send('h1', { op: 'place', id, constraints, label });
    cluster.run(100);
    for (const job of [1, 2, 3]) {
      cluster.send('h1', { op: 'connection', job, disconnectedMs: 7000 });
    }
    cluster.send('h1', { op: 'connection', job: 2 });
    cluster.send('h1', { op: 'finished', job: 1, outcome: 'lost' });
    const replies: unknown[] = [];
    cluster.onReply = (reply) => replies.push(reply);
    cluster.send('h1', { op: 'jobs', id: 4 });
    const connected: unknown = expect.not.objectContaining({
      disconnectedSecondsAgo: expect.anything(),
    });
    expect(replies).toMatchObject([
      { jobs: [connected, { job: 3, disconnectedSecondsAgo: 7 }, connected] },
    ]);
  });

  it('lists the jobs that it placed, with the details that clients reported', () => {
    const cluster = createVirtualCluster({ nodes: [{ name: 'h1' }, { name: 'h2' }] });
    const constraints = { only: ['h2'], exclude: [], cpus: 2, memoryBytes: 0 };
    cluster.send('h1', { op: 'place', id: 1, constraints, label });
    cluster.send('h1', { op: 'place', id: 2, constraints, label });
    cluster.send('h1', { op: 'place', id: 3, constraints, label });
    cluster.run(100);
    cluster.send('h1', { op: 'started', job: 1, pid: 9 });
    cluster.send('h1', { op: 'finished', job: 1, outcome: '3' });
    cluster.send('h1', { op: 'unreachable', job: 2 });
    // A short command reports its start (`pid`) in the `finished` message. That start also proves
    // that the command's node is reachable.
    const { unreachable } = cluster.states.get('h1')!.clients.get(1)!;
    expect(unreachable.size).toBe(1);
    cluster.send('h1', { op: 'finished', job: 3, outcome: '0', pid: 10 });
    expect(unreachable.size).toBe(0);
    cluster.feed('h1', { type: 'client-closed', client: 1 });
    cluster.feed('h1', { type: 'client-opened', client: 1 });
    const replies: unknown[] = [];
    cluster.onReply = (reply) => replies.push(reply);
    cluster.send('h1', { op: 'jobs', id: 3 });
    const common = {
      node: 'h2',
      cpus: 2,
      ...label,
      finishedSecondsAgo: expect.any(Number) as number,
    };
    expect(replies).toMatchObject([
      {
        op: 'jobs',
        id: 3,
        jobs: [
          { ...common, job: 3, outcome: '0', pid: 10, startedSecondsAgo: expect.any(Number) },
          { ...common, job: 2, outcome: 'not started' },
          { ...common, job: 1, outcome: '3', pid: 9, startedSecondsAgo: expect.any(Number) },
        ],
      },
    ]);
    expect(decodeControlReply(JSON.stringify(replies[0]))).toEqual(replies[0]);
  });
});

describe('client-supplied job details', () => {
  const constraints = { only: [], exclude: [], cpus: 1, memoryBytes: 0 };
  const read = (line: object): unknown => {
    const decoded = decodeControlRequest(JSON.stringify(line));
    return decoded.ok ? decoded.request : decoded.reason;
  };
  const placeWith = (input: unknown): unknown =>
    read({ op: 'place', id: 1, constraints, label: input });

  it('are truncated and stripped of control characters', () => {
    const command = `a\n\u001b[31m\u202eb\u{1f600}\ud800${'x'.repeat(999)}`;
    expect(placeWith({ user: `u${'v'.repeat(99)}`, command, clientPid: 5 })).toMatchObject({
      label: {
        user: `u${'v'.repeat(30)}…`,
        command: `a??[31m?b\u{1f600}?${'x'.repeat(120 - 13)}…`,
        clientPid: 5,
      },
    });
    expect(read({ op: 'finished', job: 1, outcome: `1\n${'x'.repeat(99)}` })).toEqual({
      op: 'finished',
      job: 1,
      outcome: `1?${'x'.repeat(21)}…`,
    });
  });

  it.each([undefined, 7, [], null])('are dropped if the label is malformed: %j', (input) => {
    expect(placeWith(input)).toEqual({ op: 'place', id: 1, constraints });
  });

  it('do not fail the request if one field is malformed', () => {
    const user = { user: 'ann', command: '' };
    expect(placeWith({ user: 'ann', command: 7, clientPid: -1 })).toMatchObject({ label: user });
    expect(read({ op: 'started', job: 1, pid: 'x' })).toEqual({ op: 'started', job: 1 });
    expect(read({ op: 'finished', job: 1, outcome: 7 })).toEqual({ op: 'finished', job: 1 });
  });
});
