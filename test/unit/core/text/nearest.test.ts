/** Tests the suggestions for mistyped names. */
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
])('the suggestion for %s is %s', (input, nearest) => {
  expect(findNearest(input, names)).toBe(nearest);
});
