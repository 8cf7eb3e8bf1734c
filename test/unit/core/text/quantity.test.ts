/** Tests the formatting of durations and sizes. */
import { expect, test } from 'vitest';
import { formatDuration, formatSize } from '../../../../src/core/text/quantity.ts';

test.each([
  [-100, '0ms'],
  [2540, '2.5s'],
  [59_900, '59s'],
  [185_000, '3m5s'],
  [90_061_000, '1d1h'],
  [Infinity, '-'],
])('formats %f ms as %s', (ms, text) => {
  expect(formatDuration(ms)).toBe(text);
});

test.each([
  [1.5 * 2 ** 30, '1.5GiB'],
  [Number.NaN, '-'],
])('formats %f bytes as %s', (bytes, text) => {
  expect(formatSize(bytes)).toBe(text);
});
