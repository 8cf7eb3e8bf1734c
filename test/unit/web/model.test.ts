/** Tests the web page's data model and its announcements of state changes. */
import { describe, expect, it } from 'vitest';
import type { JobReport } from '../../../src/core/wire/control-report.ts';
import type { NodeStatus } from '../../../src/core/wire/control.ts';
import {
  updateModel,
  createModel,
  describeNodeStateChanges,
  type Model,
  computeTotals,
} from '../../../src/web/model.ts';
import { fakeJobReport, fakeNodeStatus } from '../../fixtures/fake-reports.ts';

function update(nodes: readonly NodeStatus[], jobs: readonly JobReport[] = []) {
  return { self: 'n1', nodes, jobs };
}

function modelOf(...nodes: readonly NodeStatus[]): Model {
  return createModel(update(nodes), 1000);
}

describe('the model', () => {
  it('sorts nodes by name, and preserves that order across updates', () => {
    const model = modelOf(fakeNodeStatus('n10'), fakeNodeStatus('n9'), fakeNodeStatus('n1'));
    expect([...model.nodes.keys()]).toEqual(['n1', 'n9', 'n10']);
    const changed = updateModel(model, update([fakeNodeStatus('n9', { load: 3 })]), 2000);
    expect([...changed.nodes.keys()]).toEqual(['n1', 'n9', 'n10']);
    expect(changed.nodes.get('n9')).toMatchObject({ load: 3, measuredMs: 1500 });
    expect(model.nodes.get('n9')!.load).toBe(1);
  });

  it('sums only usable nodes', () => {
    const gone = fakeNodeStatus('n3', { state: 'down', cost: null });
    const totals = computeTotals(
      modelOf(fakeNodeStatus('n1'), fakeNodeStatus('n2', { jobs: 2 }), gone),
    );
    expect(totals).toMatchObject({ nodes: 3, usable: 2, load: 2, cpus: 8, jobs: 2 });
  });

  it('retains the timestamps of a job as first reported', () => {
    const model = createModel(update([], [fakeJobReport(1, { placedSecondsAgo: 1 })]), 5000);
    const later = fakeJobReport(1, {
      placedSecondsAgo: 3.1,
      startedSecondsAgo: 2,
      finishedSecondsAgo: 1,
    });
    const { jobs } = updateModel(model, update([], [later]), 7000);
    expect(jobs.get(1)).toMatchObject({ placedMs: 4000, startedMs: 5000, finishedMs: 6000 });
  });

  it('retains the newest 1000 jobs, oldest first', () => {
    const jobs = Array.from({ length: 1200 }, (_, index) => fakeJobReport(1200 - index));
    const model = createModel(update([], jobs), 0);
    expect([...model.jobs.keys()].slice(0, 2)).toEqual([201, 202]);
    expect(model.jobs.size).toBe(1000);
  });
});

describe('announcements', () => {
  const ok = (name: string) => fakeNodeStatus(name);
  const down = (name: string) => fakeNodeStatus(name, { state: 'down' });
  const low = (name: string) => fakeNodeStatus(name, { state: 'low-memory' });
  const unknown = (name: string) => fakeNodeStatus(name, { state: 'unknown' });
  const [few, many] = [
    ['a', 'b'],
    ['a', 'b', 'c', 'd'],
  ];

  it.each([
    ['no change', [ok('a')], [ok('a')], []],
    ['a node going down', [ok('a')], [down('a')], ['a: down, no longer used']],
    ['a node that was already down', [down('a')], [unknown('a')], []],
    ['a node coming back', [unknown('a')], [ok('a')], ['a: back up']],
    ['two nodes going down', few.map(ok), few.map(down), ['a, b: down, no longer used']],
    ['many nodes going down', many.map(ok), many.map(down), ['4 nodes: down, no longer used']],
    ['low memory', [ok('a')], [low('a')], ['a: low on memory, used only as a last resort']],
    ['a new node', [ok('a')], [ok('a'), ok('b')], []],
  ])('are correct for %s', (_title, before, after, messages) => {
    expect(describeNodeStateChanges(modelOf(...before), modelOf(...after))).toEqual(messages);
  });
});
