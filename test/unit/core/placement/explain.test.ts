/** Tests the contents of placement decisions and their text form. */
import { describe, expect, test } from 'vitest';
import { formatDecision } from '../../../../src/core/placement/decision-table.ts';
import type { ControlReply } from '../../../../src/core/wire/control.ts';
import type { DecisionReport, ShortlistedNode } from '../../../../src/core/wire/control-report.ts';
import { defaultConstraints, type JobConstraints } from '../../../../src/core/wire/constraints.ts';
import {
  unconstrained,
  createVirtualCluster,
  type VirtualCluster,
} from '../../../fixtures/virtual-cluster.ts';

const names = ['h1', 'h2', 'h3', 'h4'];

/** Places a job from h1 just after h2 has died. The job's constraints exclude h3. */
function place(cluster: VirtualCluster): Extract<ControlReply, { op: 'placed' }> {
  const replies: ControlReply[] = [];
  cluster.onReply = (reply) => void replies.push(reply);
  const constraints = { ...unconstrained, exclude: ['h3'] };
  cluster.kill('h2');
  cluster.send('h1', { op: 'place', id: 7, constraints });
  cluster.run(200);
  const [reply] = replies;
  if (reply?.op !== 'placed') throw new Error(reply?.op);
  return reply;
}

test('a decision can be retrieved later by job ID', () => {
  const cluster = createVirtualCluster({ nodes: names.map((name) => ({ name })) });
  // If any node had a free CPU, the others would not be probed.
  for (const name of names) cluster.measure(name, { runnable: 40 });
  cluster.run(5000);
  for (const name of names) cluster.measure(name, { runnable: 40 });
  cluster.run(5000);
  const { job, node } = place(cluster);
  const replies: ControlReply[] = [];
  cluster.onReply = (reply) => void replies.push(reply);
  cluster.run(2000);
  cluster.send('h1', { op: 'explain', id: 8, job });
  const [reply] = replies;
  if (reply?.op !== 'explained') throw new Error(reply?.op);
  const { decision } = reply;
  expect(decision.secondsAgo).toBeGreaterThan(2);
  expect(decision).toMatchObject({ job, node, policy: 'fresh', constraints: { exclude: ['h3'] } });
  expect(decision.excluded).toEqual([
    { reason: 'excluded by -x or a failed attempt', count: 1, names: ['h3'] },
  ]);
  const sources = Object.fromEntries(decision.shortlist.map((each) => [each.node, each]));
  expect(Object.keys(sources).toSorted()).toEqual(['h1', 'h2', 'h4']);
  expect(sources['h1']).toMatchObject({ source: 'self', terms: { time: expect.any(Number) } });
  // h2 did not reply, so its age is that of its last report.
  expect(sources['h2']).toMatchObject({ source: 'timeout' });
  expect(sources['h4']!.source).toBe('probe');
  expect(sources['h4']!.ageSeconds).toBeLessThan(sources['h2']!.ageSeconds);
});

test('a decision is available as soon as the job is placed', () => {
  const cluster = createVirtualCluster({ nodes: names.map((name) => ({ name })) });
  const ops: string[] = [];
  cluster.onReply = (reply) => {
    ops.push(reply.op);
    if (reply.op === 'placed') cluster.send('h1', { op: 'explain', id: 2, job: reply.job });
  };
  for (const only of [[], ['h3']]) {
    cluster.send('h1', { op: 'place', id: 1, constraints: { ...unconstrained, only } });
    cluster.run(200);
  }
  expect(ops).toEqual(['placed', 'explained', 'placed', 'explained']);
});

describe('the reason for a decision', () => {
  interface Case {
    readonly what: string;
    readonly reason: RegExp;
    readonly constraints?: Partial<JobConstraints>;
    readonly dead?: readonly string[];
  }
  const cases: readonly Case[] = [
    { what: 'a cheaper node is down', dead: ['h2'], reason: /responded in time$/ },
    { what: 'the first node has a free CPU', reason: /free CPU, so dshd did not wait/ },
    {
      what: 'only one node is usable',
      constraints: { only: ['h3'] },
      reason: /^the only usable node$/,
    },
    {
      what: 'no allowed node responds',
      constraints: { exclude: ['h1'] },
      dead: ['h2', 'h3', 'h4'],
      reason: /^no node responded in time, so dshd chose from the last load reports/,
    },
  ];

  test.each(cases)('is reported when $what', (given) => {
    const { reason, constraints = {}, dead = [] } = given;
    const cluster = createVirtualCluster({ nodes: names.map((name) => ({ name })) });
    cluster.run(5000);
    for (const name of names.filter((each) => each !== 'h2')) {
      cluster.measure(name, { runnable: 1 });
    }
    cluster.run(5000);
    for (const name of dead) cluster.kill(name);
    const replies: ControlReply[] = [];
    cluster.onReply = (reply) => void replies.push(reply);
    cluster.send('h1', { op: 'place', id: 1, constraints: { ...unconstrained, ...constraints } });
    cluster.run(200);
    const [placed] = replies;
    if (placed?.op !== 'placed') throw new Error(placed?.op);
    cluster.send('h1', { op: 'explain', id: 2, job: placed.job });
    const explained = replies.at(-1);
    if (explained?.op !== 'explained') throw new Error(explained?.op);
    expect(explained.decision).toMatchObject({
      job: placed.job,
      reason: expect.stringMatching(reason),
    });
  });
});

test('a draining node is skipped, and the decision says so', () => {
  const cluster = createVirtualCluster({ nodes: names.map((name) => ({ name })) });
  cluster.send('h2', { op: 'drain', id: 1 });
  cluster.run(5000);
  const { job } = place(cluster);
  const replies: ControlReply[] = [];
  cluster.onReply = (reply) => void replies.push(reply);
  cluster.send('h1', { op: 'explain', id: 8, job });
  expect(replies).toMatchObject([{ decision: { usable: 2 } }]);
  const drained = { reason: 'draining', count: 1, names: ['h2'] };
  expect(replies).toMatchObject([{ decision: { excluded: expect.arrayContaining([drained]) } }]);
});

function compared(node: string, cost: number, source: ShortlistedNode['source']): ShortlistedNode {
  const metrics = { load: cost, cpus: 1, freeBytes: 2 ** 30, ageSeconds: 1.5 };
  const link = { rttMs: source === 'self' ? 0 : 200 * cost, isWarm: source !== 'table' };
  return { node, source, cost, ...metrics, ...link, terms: {}, note: '' };
}

const timedOut = compared('h2', 0.1, 'timeout');
const decision: DecisionReport = {
  job: 7,
  node: 'h3',
  policy: 'fresh',
  constraints: defaultConstraints,
  secondsAgo: 2,
  usable: 4,
  evaluated: 4,
  excluded: [],
  shortlist: [
    timedOut,
    compared('h5', 0.15, 'table'),
    { ...compared('h3', 0.2, 'probe'), latencyMs: 1 },
    compared('h1', 0.9, 'self'),
  ],
  reason: 'the best of the nodes that responded in time',
};

test('a decision is formatted as a summary and a table of the shortlisted nodes', () => {
  expect(formatDecision(decision)).toEqual([
    'job f7 placed on h3: the best of the nodes that responded in time',
    '4 of 4 nodes usable, compared by policy fresh',
    'node    cost  load  cpus  free   rtt  warm  load source         cost terms  note',
    'h2    0.1000  0.10     1  1GiB  20ms  yes   probe timed out',
    'h5    0.1500  0.15     1  1GiB  30ms  no    last load report',
    'h3    0.2000  0.20     1  1GiB  40ms  yes   responded in 1.0ms',
    'h1    0.9000  0.90     1  1GiB   0ms  yes   local node',
  ]);
});
