/** Tests the parsing and formatting of Slurm's time limits, sizes and index ranges. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { formatIndices, parseIndices } from '../../../src/core/detached/array-indices.ts';
import {
  formatSlurmDuration,
  parseTimeLimit,
  parseMemoryMebibytes,
} from '../../../src/slurm/value-formats.ts';

test.each([
  ['90', '01:30:00'],
  ['1:01', '00:02:00'],
  ['48:0:00', '2-00:00:00'],
  ['1-2', '1-02:00:00'],
  ['0-8:59', '08:59:00'],
])('--time=%s is %s', (text, formatted) => {
  expect(formatSlurmDuration(parseTimeLimit(text)!)).toBe(formatted);
});

test('sizes are in mebibytes unless they have a unit', () => {
  expect(['7', '2gb', '1K', '1.5G', ''].map(parseMemoryMebibytes)).toEqual([
    7,
    2048,
    1,
    1536,
    undefined,
  ]);
});

test('indices survive formatting and parsing', async () => {
  await fc.assert(
    fc.property(fc.uniqueArray(fc.nat(20), { minLength: 1 }), (generated) => {
      const indices = generated.toSorted((a, b) => a - b);
      expect(parseIndices(formatIndices(indices))).toEqual(indices);
    }),
  );
});

test.each(['', '3-1', '1-9:0', '0-999999999', '1,'])(
  '"%s" is rejected as an index list',
  (text) => {
    expect(parseIndices(text)).toBeUndefined();
  },
);
