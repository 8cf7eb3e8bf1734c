/** Checks how the samples of a build comparison become rows and a chart. */
import { expect, it } from 'vitest';
import { drawBuildChart } from '../../../../tools/bench/builds/chart.ts';
import { createResults, SINGLE_HOST } from '../../../../tools/bench/builds/results.ts';
import type { ResultRow } from '../../../../tools/bench/result-row.ts';

type Round = Record<string, readonly [seconds: number, callerCpuSeconds?: number]>;

const drifting: Round[] = [
  { [SINGLE_HOST]: [100], 'dsh-make, -j8': [40], 'icecream, -j8': [80], 'distcc, -j8': [50] },
  { [SINGLE_HOST]: [120], 'dsh-make, -j8': [20] },
  { [SINGLE_HOST]: [75], 'dsh-make, -j8': [25] },
];

/** Adds the samples, and returns the rows that were saved after each. */
function recordSamples(rounds = drifting): (readonly ResultRow[])[] {
  const saved: (readonly ResultRow[])[] = [];
  const results = createResults(
    { log: () => {}, saveRows: (rows) => void saved.push(rows) },
    { bench: 'build', title: 'Lua' },
  );
  for (const round of rounds) {
    for (const [label, [seconds, callerCpuSeconds = 1]] of Object.entries(round)) {
      results.addBuild(label, { seconds, cpuSeconds: 10, callerCpuSeconds });
    }
    results.startNextRound();
  }
  return saved;
}

it('saves the results after every sample', () => {
  expect(recordSamples().map(([times]) => times!.value)).toEqual([100, 40, 40, 40, 40, 30, 30, 25]);
});

it('compares dsh-make with one node and with the fastest other tool in the same round', () => {
  expect(recordSamples().at(-1)!.slice(0, 3)).toMatchObject([
    { name: 'Lua: dsh-make, -j8', value: 25, spread: [20, 40] },
    { value: 3, spread: [2.5, 6] },
    { value: 1.25, samples: 1 },
  ]);
});

it('compares a submit-only caller with distcc without localhost', () => {
  const round: Round = {
    'dsh-make, -j8, warm': [8, 5],
    'dsh-make, -j8, submit-only, warm': [12, 1],
    'distcc, -j8, with localhost': [10, 4],
    'distcc, -j8': [20, 2],
  };
  const rows = recordSamples([round])
    .at(-1)!
    .filter(({ name }) => name.includes('relative'));
  expect(rows.map(({ name, value }) => `${name}: ${value}`)).toEqual([
    'time relative to the fastest distcc: dsh-make, -j8, warm: 0.8',
    'time relative to distcc without localhost: dsh-make, -j8, submit-only, warm: 0.6',
    "caller's CPU time relative to distcc without localhost: dsh-make, -j8, submit-only, warm: 0.5",
  ]);
});

it('draws the fastest tool first, and a range only for repeated builds', () => {
  const svg = drawBuildChart(recordSamples().at(-1)!);
  expect(svg).toMatch(/>dsh-make, -j8<.*>25 s, 3\.0 x<.*distcc.*icecream.*>100 s</s);
  expect(svg.match(/class="range"/g)).toHaveLength(2);
});
