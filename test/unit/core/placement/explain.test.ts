/** What an explained choice contains, and the text that users read. */
import { describe, expect, test } from 'vitest';
import { explainChoice } from '../../../../src/core/placement/decision-table.ts';
import type { ControlReply } from '../../../../src/core/wire/control.ts';
import type { DecisionReport, ShortlistedNode } from '../../../../src/core/wire/control-report.ts';
import { noWishes, type Wishes } from '../../../../src/core/wire/constraints.ts';
import {
  anywhere,
  createVirtualCluster,
  type VirtualCluster,
} from '../../../fixtures/virtual-cluster.ts';

const names = ['h1', 'h2', 'h3', 'h4'];

/** Places a job from h1 just after h2 has died; h3 is excluded. */
function place(cluster: VirtualCluster): Extract<ControlReply, { op: 'placed' }> {
  const replies: ControlReply[] = [];
  cluster.onReply = (reply) => void replies.push(reply);
  const wishes = { ...anywhere, exclude: ['h3'] };
  cluster.kill('h2');
  cluster.tell('h1', { op: 'place', id: 7, wishes });
  cluster.run(200);
  const [reply] = replies;
  if (reply?.op !== 'placed') throw new Error(reply?.op);
  return reply;
}

test('it can be asked for later, by the number of the job', () => {
  const cluster = createVirtualCluster({ nodes: names.map((name) => ({ name })) });
  // If one had a free CPU, the others would not be asked.
  for (const name of names) cluster.measure(name, { runnable: 40 });
  cluster.run(5000);
  for (const name of names) cluster.measure(name, { runnable: 40 });
  cluster.run(5000);
  const { job, node } = place(cluster);
  const replies: ControlReply[] = [];
  cluster.onReply = (reply) => void replies.push(reply);
  cluster.run(2000);
  cluster.tell('h1', { op: 'explain', id: 8, job });
  const [reply] = replies;
  if (reply?.op !== 'explained') throw new Error(reply?.op);
  const { decision } = reply;
  expect(decision.secondsAgo).toBeGreaterThan(2);
  expect(decision).toMatchObject({ job, node, policy: 'fresh', wishes: { exclude: ['h3'] } });
  expect(decision.excluded).toEqual([
    { reason: 'excluded by -x or a failed try', count: 1, names: ['h3'] },
  ]);
  const sources = Object.fromEntries(decision.shortlist.map((each) => [each.node, each]));
  expect(Object.keys(sources).toSorted()).toEqual(['h1', 'h2', 'h4']);
  expect(sources['h1']).toMatchObject({ source: 'self', terms: { load: expect.any(Number) } });
  // h2 did not answer, so its age is that of its last statement.
  expect(sources['h2']).toMatchObject({ source: 'unanswered' });
  expect(sources['h4']!.source).toBe('answer');
  expect(sources['h4']!.ageSeconds).toBeLessThan(sources['h2']!.ageSeconds);
});

test('it is there as soon as the job has its node', () => {
  const cluster = createVirtualCluster({ nodes: names.map((name) => ({ name })) });
  const ops: string[] = [];
  cluster.onReply = (reply) => {
    ops.push(reply.op);
    if (reply.op === 'placed') cluster.tell('h1', { op: 'explain', id: 2, job: reply.job });
  };
  for (const only of [[], ['h3']]) {
    cluster.tell('h1', { op: 'place', id: 1, wishes: { ...anywhere, only } });
    cluster.run(200);
  }
  expect(ops).toEqual(['placed', 'explained', 'placed', 'explained']);
});

describe('the reason of a choice', () => {
  interface Case {
    readonly what: string;
    readonly reason: RegExp;
    readonly wishes?: Partial<Wishes>;
    readonly dead?: readonly string[];
  }
  const cases: readonly Case[] = [
    { what: 'a cheaper node is silent', dead: ['h2'], reason: /answered in time$/ },
    { what: 'a CPU is free at the first that is asked', reason: /free CPU, so dshd did not wait/ },
    {
      what: 'there is no other',
      wishes: { only: ['h3'] },
      reason: /^the only usable node$/,
    },
    {
      what: 'none of those wanted answers',
      wishes: { exclude: ['h1'] },
      dead: ['h2', 'h3', 'h4'],
      reason: /^the best by its last metrics/,
    },
  ];

  test.each(cases)('is told where $what', (given) => {
    const { reason, wishes = {}, dead = [] } = given;
    const cluster = createVirtualCluster({ nodes: names.map((name) => ({ name })) });
    cluster.run(5000);
    for (const name of names.filter((each) => each !== 'h2'))
      cluster.measure(name, { runnable: 1 });
    cluster.run(5000);
    for (const name of dead) cluster.kill(name);
    const replies: ControlReply[] = [];
    cluster.onReply = (reply) => void replies.push(reply);
    cluster.tell('h1', { op: 'place', id: 1, wishes: { ...anywhere, ...wishes } });
    cluster.run(200);
    const [placed] = replies;
    if (placed?.op !== 'placed') throw new Error(placed?.op);
    cluster.tell('h1', { op: 'explain', id: 2, job: placed.job });
    const explained = replies.at(-1);
    if (explained?.op !== 'explained') throw new Error(explained?.op);
    expect(explained.decision).toMatchObject({
      job: placed.job,
      reason: expect.stringMatching(reason),
    });
  });
});

test('a node that drains is left out where others are not, and that is told', () => {
  const cluster = createVirtualCluster({ nodes: names.map((name) => ({ name })) });
  cluster.tell('h2', { op: 'drain', id: 1 });
  cluster.run(5000);
  const { job } = place(cluster);
  const replies: ControlReply[] = [];
  cluster.onReply = (reply) => void replies.push(reply);
  cluster.tell('h1', { op: 'explain', id: 8, job });
  expect(replies).toMatchObject([{ decision: { usable: 2 } }]);
  const drained = { reason: 'draining', count: 1, names: ['h2'] };
  expect(replies).toMatchObject([{ decision: { excluded: expect.arrayContaining([drained]) } }]);
});

function compared(node: string, cost: number, source: ShortlistedNode['source']): ShortlistedNode {
  const figures = { load: cost, cpus: 1, freeBytes: 2 ** 30, ageSeconds: 1.5 };
  return { node, source, cost, ...figures, terms: {}, note: '' };
}

const unanswered = compared('h2', 0.1, 'unanswered');
const decision: DecisionReport = {
  job: 7,
  node: 'h3',
  policy: 'fresh',
  wishes: noWishes,
  secondsAgo: 2,
  usable: 4,
  looked: 4,
  excluded: [],
  shortlist: [
    unanswered,
    compared('h5', 0.15, 'table'),
    { ...compared('h3', 0.2, 'answer'), answerMs: 1 },
    compared('h1', 0.9, 'self'),
  ],
  reason: 'the best of the nodes that answered in time',
};

test('a choice is explained in words, with a table of the compared nodes', () => {
  expect(explainChoice(decision)).toEqual([
    'job 7 got h3: the best of the nodes that answered in time',
    '4 of 4 nodes usable, compared by policy fresh',
    'node   cost  load  cpus  free  metrics            cost of  note',
    'h2    0.100  0.10     1  1GiB  no answer in time',
    'h5    0.150  0.15     1  1GiB  last known',
    'h3    0.200  0.20     1  1GiB  answered in 1.0ms',
    'h1    0.900  0.90     1  1GiB  this node',
  ]);
});
