/** Tests how `dshctl up` adds nodes to the cluster file. */
import { expect, it } from 'vitest';
import { addNodes } from '../../../../src/dshctl/up/cluster-files.ts';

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
