/** Tests how the results of the `datasets` benchmark are computed and drawn. */
import { expect, test } from 'vitest';
import { drawDatasetChart } from '../../../../tools/bench/datasets/chart.ts';
import { type Epoch, makeEpochRows } from '../../../../tools/bench/datasets/results.ts';

const cold: Epoch = {
  reads: 100,
  requestedBytes: 400_000,
  elapsedMs: 50,
  callerCpuMs: 20,
  serverInputBytes: 800_000,
  sentBytes: 450_000,
  contentBytes: 400_000,
};
const warm = { ...cold, reads: 1_000, requestedBytes: 4_000_000 };
const comparison = {
  dsh: { first: cold, second: warm, peakMebibytes: { agent: 60, mount: 9 } },
  sshfs: { first: cold, second: cold, peakMebibytes: { mount: 5 } },
};

test("divides each tool's totals by its own number of reads", () => {
  const rows = makeEpochRows('x', comparison).filter(({ name }) => !name.includes('first'));
  expect(rows.map(({ name, value, baselines }) => [name, value, baselines['sshfs']])).toEqual([
    ['x, second epoch: time per read', 50, 500],
    ["x, second epoch: caller's CPU time per read", 20, 200],
    ['x, second epoch: read by the file server per byte', 0.2, 2],
    ['x, second epoch: sent per read', 0.45, 4.5],
    ['x, second epoch: sent per read without content', 0.05, 0.5],
    ['x, second epoch: content sent', 10, 100],
    ['x, peak RSS: agent', 60, undefined],
    ['x, peak RSS: mount', 9, 5],
  ]);
});

test('draws only the series of sizes, on a logarithmic axis', () => {
  const labels = ['beyond the watch budget', '100 files', '10000 files', '1000000 files'];
  const chart = drawDatasetChart(labels.flatMap((label) => makeEpochRows(label, comparison)));
  expect(chart).toContain('<g class="sshfs"><polyline points="50,42 165,42 280,42"/>');
  expect(chart.match(/<circle/g)).toHaveLength(27);
  expect(chart).not.toContain('NaN');
});
