/** Tests the analysis behind `npm run check -- layers`. */
import { expect, test } from 'vitest';
import {
  findCycles,
  findUpwardDependencies,
  parseSymbolReferences,
} from '../../../../tools/ci/dependencies.mjs';

test.each([
  ['server/a.c', 'server/b.c', true],
  ['server/a.c', 'wire/b.h', true],
  ['wire/a.c', 'server/b.c', false],
  ['node/a.c', 'server/b.c', false],
  ['unlisted/a.c', 'wire/b.c', false],
  ['node/a.c', 'unlisted/b.c', false],
])('%s may use %s: %s', (from, to, isAllowed) => {
  const stacks = [
    ['wire', 'server'],
    ['wire', 'node'],
  ];
  expect(findUpwardDependencies([{ from, to }], stacks)).toHaveLength(isAllowed ? 0 : 1);
});

test('cycles that share a member count as one', () => {
  const edges = ['ab', 'bc', 'ca', 'cd', 'dc', 'de', 'ef', 'fe', 'fg', 'ha'];
  const cycles = findCycles(edges.map(([from = '', to = '']) => ({ from, to })));
  expect(cycles.map((cycle) => cycle.join(''))).toEqual(['abcd', 'ef']);
});

test('functions, variables and weak symbols are references, unlike the C library', () => {
  const listing = [
    'a.o: f U',
    'a.o: v U',
    'a.o: g w',
    'a.o: read U',
    'b.o: f T 0 8',
    'b.o: v B 0 4',
    'b.o: g T 8 8',
  ];
  expect(parseSymbolReferences(listing.join('\n'))).toEqual(
    ['f', 'v', 'g'].map((name) => ({ from: 'a.c', to: 'b.c', name })),
  );
});
