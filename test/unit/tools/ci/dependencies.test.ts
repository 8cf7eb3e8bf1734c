/** Tests the analysis behind `npm run check -- layers imports`. */
import { expect, test } from 'vitest';
import {
  findCycles,
  findUpwardDependencies,
  findUpwardImports,
  parseImports,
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

test.each([
  ['src/agent/a.ts', 'src/core/wire/b.ts', true],
  ['src/core/wire/a.ts', 'src/agent/b.ts', false],
  ['src/dshd/a.ts', 'src/agent/b.ts', false],
  ['src/agent/a.ts', 'src/agent/b.ts', true],
  ['src/core/queue/a.ts', 'src/core/wire/b.ts', true],
  ['src/core/wire/a.ts', 'src/core/queue/b.ts', false],
  ['src/core/wire/a.ts', 'src/core/unlisted.ts', true],
  ['src/core/unlisted.ts', 'src/core/wire/b.ts', false],
  ['src/core/main.ts', 'src/core/queue/b.ts', true],
  ['src/core/queue/a.ts', 'src/core/main.ts', false],
  ['src/agent/unlisted/a.ts', 'src/agent/b.ts', false],
  ['src/agent/a.ts', 'src/unlisted/b.ts', false],
  ['src/agent/a.ts', 'tools/b.ts', false],
])('%s may import %s: %s', (from, to, isAllowed) => {
  const layers = { src: ['core', ['agent', 'dshd']], 'src/core': ['wire', 'queue', 'main.ts'] };
  expect(findUpwardImports([{ from, to }], layers)).toHaveLength(isAllowed ? 0 : 1);
});

test('every form of relative import is found', () => {
  const source = `
    import { join } from 'node:path';
    import type { A } from './a.ts';
    import './b.mjs';
    export * from '../c.tsx';
    const d = await import(
      './d.ts'
    );`;
  const paths = parseImports('src/web/main.ts', source).map(({ to }) => to);
  expect(paths).toEqual(['src/web/a.ts', 'src/web/b.mjs', 'src/c.tsx', 'src/web/d.ts']);
});
