/** Tests how the results of the `links` benchmark are judged, merged and drawn. */
import { expect, test } from 'vitest';
import { drawLinkChart } from '../../../../tools/bench/links/chart.ts';
import type { CellRow, Method } from '../../../../tools/bench/links/results.ts';
import { formatLinkReport } from '../../../../tools/bench/links/tables.ts';
import { makeRow } from '../../../../tools/bench/result-row.ts';
import { singleSample } from '../../../../tools/bench/statistics.ts';

function cell(
  workload: string,
  method: Method,
  seconds: number,
  outcome: CellRow['outcome'] = 'success',
): CellRow {
  const row = makeRow(['links', ''], singleSample(seconds), 's');
  return { ...row, link: 'wifi', workload, method, outcome };
}

test.for<[CellRow, string]>([
  [cell('lua', 'cold', 10, 'timeout'), 'missed: >10 s, locally 10.0 s'],
  [cell('lua', 'cold', 0, 'failure'), 'missed: failed'],
  [cell('lua', 'cold', 10.1), 'missed'],
  [cell('beside', 'warm', 1.9), 'met'],
  [cell('cluster', 'warm', 3.3), 'met'],
  [cell('cluster', 'warm', 3.4), 'missed'],
])('judges result %# against a local time of 10 s', ([row, verdict]) => {
  expect(formatLinkReport([cell(row.workload, 'local', 10), row])).toContain(`| wifi | ${verdict}`);
});

test('a later result replaces an earlier one', () => {
  const rows = [
    cell('tar', 'local', 1),
    cell('tar', 'sshfs', 0, 'failure'),
    cell('tar', 'sshfs', 2),
  ];
  expect(formatLinkReport(rows)).toContain('| tar | 1.00 |  |  |  | 2.00 |');
  expect(drawLinkChart(rows)).toBe(drawLinkChart([rows[0]!, rows[2]!]));
  expect(drawLinkChart(rows)).not.toBe(drawLinkChart(rows.slice(0, 2)));
});
