/** Checks that the tests of the guides notice when a page's output is out of date. */
import { expect, test } from 'vitest';
import { formatSteps, matchesOutput, parseSteps } from '../../fixtures/transcript.ts';

test('a block is split into commands and their output, and can be put together again', () => {
  const block = '$ cd pi\n$ dsh --detach \\\n    true\n1\n\nnotice\n';
  expect(parseSteps(block)).toEqual([
    { command: 'cd pi', output: [] },
    { command: 'dsh --detach \\\n    true', output: ['1', '', 'notice'] },
  ]);
  expect(formatSteps(parseSteps(block))).toBe(block);
});

test.each([
  [['1  running  9.1s  11.1MiB'], ['1 running 1m2s 980KiB'], true],
  [['1 running'], ['1 failed'], false],
  [['1 running'], ['2 running'], false],
  [['3.13933'], ['6.27866'], false],
  [['saved'], ['saved', 'dsh: a new notice'], false],
  [[], ['dsh: a new notice'], false],
  [['first', '...', 'last'], ['first', 'last'], true],
  [['first', '...', 'last'], ['first', 'a', 'b', 'last'], true],
  [['first', '...', 'last'], ['first', 'last', 'a'], false],
  [['first', '...', 'last'], ['a', 'first', 'last'], false],
])('%j describes the output %j: %s', (documented, printed, matches) => {
  expect(matchesOutput(documented, printed)).toBe(matches);
});
