/** Tests the summary of job arrays. */
import { expect, test } from 'vitest';
import { describeArrays } from '../../../../src/core/jobs/array-progress.ts';

test('each array has one line, also if another node has the same ID', () => {
  const rows = ['41_1', '41_[2-9%2]', 'gpu_2:41_3'].map((id) => ({ id, progress: { failed: 9 } }));
  expect(describeArrays([...rows, { id: '7' }])).toEqual([
    'array 41: 0 succeeded, 0 running, 0 pending, 9 failed',
    'array gpu_2:41: 0 succeeded, 0 running, 0 pending, 9 failed',
  ]);
});
