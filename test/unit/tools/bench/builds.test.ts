/** Checks how the samples of a build comparison become rows and a chart. */
import { expect, it } from 'vitest';
import { drawBuildChart } from '../../../../tools/bench/builds/chart.ts';
import { createResults, SINGLE_HOST } from '../../../../tools/bench/builds/results.ts';
import type { ResultRow } from '../../../../tools/bench/result-row.ts';

const samples = [
  [SINGLE_HOST, 100],
  ['dsh-make, -j8', 40],
  ['dsh-make, -j8, wifi', 32],
  ['icecream, -j8', 80],
  ['distcc, -j8', 50],
  ['dsh-make, -j8', 20],
  ['dsh-make, -j8', 25],
] as const;

/** Adds the samples, and returns the rows that were saved after each. */
function recordSamples(): (readonly ResultRow[])[] {
  const saved: (readonly ResultRow[])[] = [];
  const results = createResults(
    { log: () => {}, saveRows: (rows) => void saved.push(rows) },
    { bench: 'build', title: 'Lua' },
  );
  for (const [label, seconds] of samples)
    results.addBuild(label, { seconds, cpuSeconds: 1, remotePercent: 50 });
  return saved;
}

it('saves the results after every sample', () => {
  expect(recordSamples().map(([times]) => times!.value)).toEqual([100, 40, 40, 40, 40, 30, 25]);
});

it('compares dsh-make with one node and with the fastest other tool', () => {
  expect(recordSamples().at(-1)!.slice(0, 3)).toMatchObject([
    { name: 'Lua: dsh-make, -j8', value: 25, spread: [20, 40] },
    { value: 4, spread: [2.5, 5] },
    { value: 2 },
  ]);
});

it('draws the fastest tool first, and a range only for repeated builds', () => {
  const svg = drawBuildChart(recordSamples().at(-1)![0]!);
  expect(svg).toMatch(/>dsh-make, -j8<.*>25 s, 4\.0 x<.*distcc.*icecream.*>100 s, 1\.0 x</s);
  expect(svg.match(/class="range"/g)).toHaveLength(1);
});
