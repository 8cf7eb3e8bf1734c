import { expect, test } from 'vitest';
import { findNearest } from '../../../../src/core/text/nearest.ts';

const names = ['newton', 'galileo', 'kepler.example.org', 'h1', 'h10'];

test.each([
  ['newtn', 'newton'],
  ['nweton', 'newton'],
  ['newtonn', 'newton'],
  ['gallilei', 'galileo'],
  ['kepler', 'kepler.example.org'],
  ['h11', 'h1'],
  ['h2', undefined],
  ['ke', undefined],
  ['curie', undefined],
  ['', undefined],
  ['n'.repeat(100_000), undefined],
])('%s is near to %s', (word, nearest) => {
  expect(findNearest(word, names)).toBe(nearest);
});
