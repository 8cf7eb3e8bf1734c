/** Tests the web page's data model and its announcements of state changes. */
import { describe, expect, it } from 'vitest';
import { formatClusterTotals } from '../../../src/web/format.ts';
import { describeNodeStateChanges, updateModel } from '../../../src/web/model.ts';
import { fakeJobReport, fakeNodeStatus } from '../../fixtures/fake-reports.ts';

describe('the model', () => {
  const nodes = ['n10', 'n9', 'n1'].map((name) => fakeNodeStatus(name));

  it('sorts nodes by name', () => {
    const model = updateModel(undefined, { self: 'n1', nodes, jobs: [] });
    expect(model.nodes.map(({ name }) => name)).toEqual(['n1', 'n9', 'n10']);
  });

  it('shows job IDs that every user can type', () => {
    const jobs = [fakeJobReport(1, { id: '1' }), fakeJobReport(3, { user: 'eve' })];
    const model = updateModel(undefined, { self: 'n1', nodes, jobs });
    expect(model.jobs.map(({ id }) => id)).toEqual(['ada/1', 'f3']);
  });

  it('counts no more CPUs as used than a node has', () => {
    const overloaded = fakeNodeStatus('n3', { cpus: 2, usedCpus: 25.9 });
    expect(formatClusterTotals([overloaded])['CPUs used']).toBe('2.00 of 2');
  });

  it('sums only usable nodes', () => {
    const gone = fakeNodeStatus('n3', { state: 'down', cost: null, jobs: 1 });
    expect(formatClusterTotals([...nodes, gone])).toMatchObject({
      'usable nodes': '3 of 4',
      'running jobs': '0',
    });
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
    expect(describeNodeStateChanges(before, after)).toEqual(messages);
  });
});
