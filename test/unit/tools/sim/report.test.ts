/** Tests the statistics and formatting of the simulator's result rows. */
import { describe, expect, it } from 'vitest';
import { runDisseminationSuite } from '../../../../tools/sim/dissemination.ts';
import { formatRows, quantileOf, pairedRatios, createRow } from '../../../../tools/sim/report.ts';

describe('rows', () => {
  it('contain the mean and its 95% confidence interval', () => {
    const { value, interval } = createRow('s', 'speed', 'x', [1, 2, 3, 4, 5]);
    expect(value).toBe(3);
    // 2.776 * sqrt(2.5 / 5)
    expect(interval![1] - value).toBeCloseTo(1.963, 3);
    expect(createRow('s', 'speed', 'x', [4]).interval).toBeNull();
    expect(pairedRatios([2, 4, 8], [1, 2, 4])).toEqual([2, 2, 2]);
  });

  it('show whether a goal is met', () => {
    const met = createRow('s', 'fast', 'x', [1, 1.02], ['<=', 1.02]);
    expect(met).toMatchObject({ value: 1.01, goal: '<= 1.02', met: true, seeds: 2 });
    const missed = createRow('s', 'many', 'nodes', [9], ['>=', 10]);
    expect(missed).toMatchObject({ goal: '>= 10', met: false, interval: null });
    const lines = formatRows([met, missed, createRow('s', 'plain', 'B', [12_345.6])]).split('\n');
    expect(lines[0]).toMatch(/^fast +1.01 +x +\[0.88\d*, 1.13\d*\] +<= 1.02 +met$/);
    expect(lines[1]).toMatch(/MISSED$/);
    expect(lines[2]).toMatch(/^plain +12346 +B$/);
  });

  it('for dissemination in a small cluster meet all goals', () => {
    const rows = runDisseminationSuite({ seed: 1, seeds: 1, nodes: 8 }, () => {});
    expect(rows.filter(({ met }) => met === false)).toEqual([]);
    expect(rows.find(({ name }) => name === '8 nodes: known peers')?.value).toBe(7);
  });
});

it('a quantile is the element at that fraction of the sorted values', () => {
  expect(quantileOf([1, 2, 3, 4], 0.5)).toBe(3);
  expect(quantileOf([], 0.5)).toBeNaN();
});
