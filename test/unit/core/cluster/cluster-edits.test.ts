/** Tests how `dshctl up` edits the cluster file. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import {
  addNodes,
  makeSubmitOnly,
  mergeClusterFile,
  parseNodes,
} from '../../../../src/core/cluster/cluster-edits.ts';

const node = (name: string, address?: string, destination = name) => ({
  name,
  address,
  destination,
});

it('starts a new cluster file with a header comment', () => {
  const text = addNodes('', [node('h1', '10.0.0.1'), node('h2', '10.0.0.2', 'ann@h2')]);
  expect(text).toMatch(/^# .*\nh1 address=10\.0\.0\.1\nh2 address=10\.0\.0\.2 ssh=ann@h2\n$/);
});

it('preserves existing lines and appends only missing nodes', () => {
  const text = '# ours\nh0\nh1 2.0 1.0 tags=big   # the old one';
  expect(addNodes(text, [node('h1', '10.0.0.9'), node('h2')])).toBe(`${text}\nh2\n`);
  expect(addNodes(text, [node('h1', '10.0.0.9')])).toBe(text);
});

it.each([
  ['h1 x\n', [node('h2')], "cluster file, line 1: weight 'x': "],
  ['h1\n', [node('a=b')], "cluster file, line 2: node name 'a=b': "],
  ['h1 address=10.0.0.1\n', [node('h2', '10.0.0.1')], 'cluster file, line 2: address 10.0.0.1 is '],
])('rejects an invalid result: %j with %j', (text, nodes, message) => {
  expect(() => addNodes(text, nodes)).toThrow(message);
});

it('adds the address of the only node when the cluster grows', () => {
  const nodes = [node('h1', '10.0.0.9'), node('h2')];
  expect(addNodes('h1 2.0 # old\n', nodes)).toBe('h1 2.0 address=10.0.0.9 # old\nh2\n');
});

it.each([
  ['h1\nh10\n', 'h1 cpus=0\nh10\n'],
  ['h1 2 cpus=8 tags=a # cpus=4 before\n', 'h1 2 tags=a cpus=0 # cpus=4 before\n'],
  ['h1 # cpus=4\n', 'h1 cpus=0 # cpus=4\n'],
])('makes h1 submit-only in %j', (text, expected) => {
  expect(makeSubmitOnly(text, 'h1')).toBe(expected);
});

it('a merge keeps every hand-written line, adds every incoming node, and is idempotent', async () => {
  const weights = fc.dictionary(
    fc.constantFrom('a', 'b', 'c', 'd'),
    fc.integer({ min: 1, max: 3 }),
  );
  const toLines = (byName: object): string[] =>
    Object.entries(byName).map((each) => each.join(' '));
  await fc.assert(
    fc.property(weights, weights, (incoming, own) => {
      const handWritten = ['# mine', 'gone 5', ...toLines(own)];
      const merged = mergeClusterFile(['# all', ...toLines(incoming)].join('\n'), handWritten, [
        'gone',
      ]);
      const found = parseNodes(merged).map(({ name, loadWeight }) => [name, loadWeight]);
      expect(Object.fromEntries(found)).toEqual({ ...incoming, ...own });
      expect(merged.match(/^#.*/gm)).toEqual(['# all', '# mine']);
      expect(mergeClusterFile(merged, handWritten, ['gone'])).toBe(merged);
    }),
  );
});
