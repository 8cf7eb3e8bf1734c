/** Tests how the results of the `links` benchmark are merged and drawn. */
import { expect, test } from 'vitest';
import { drawLinkChart } from '../../../../tools/bench/links/chart.ts';
import type { CellRow, Method } from '../../../../tools/bench/links/results.ts';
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

test('marks a stopped run, and omits the workloads that were not measured', () => {
  const countMarks = (row: CellRow) => drawLinkChart([row]).match(/class="more"/g)!.length;
  // The legend has one mark too.
  expect(countMarks(cell('tar', 'warm', 10))).toBe(1);
  expect(countMarks(cell('tar', 'warm', 10, 'timeout'))).toBe(2);
  expect(drawLinkChart([cell('tar', 'warm', 10)]).match(/>(tar|git)</g)).toEqual(['>tar<']);
});

test('a later result replaces an earlier one', () => {
  const rows = [
    cell('tar', 'local', 1),
    cell('tar', 'sshfs', 0, 'failure'),
    cell('tar', 'sshfs', 2),
  ];
  expect(drawLinkChart(rows)).toBe(drawLinkChart([rows[0]!, rows[2]!]));
  expect(drawLinkChart(rows)).not.toBe(drawLinkChart(rows.slice(0, 2)));
});
