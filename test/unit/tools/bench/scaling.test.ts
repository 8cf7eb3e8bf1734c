/** Checks how the samples of the scaling benchmark become rows and a chart. */
import { expect, it } from 'vitest';
import { drawScalingChart } from '../../../../tools/bench/scaling/chart.ts';
import { type CompileCost, findImbalance } from '../../../../tools/bench/scaling/compile-cost.ts';
import { summarizeScaling } from '../../../../tools/bench/scaling/results.ts';

function createCost(cpuMs: number): CompileCost {
  const cpuMsByRole = { agent: 5, daemon: 2 } as CompileCost['cpuMsByRole'];
  return {
    cpuMs,
    cpuMsByRole,
    wakeUps: 90,
    linkKilobytes: 50,
    compilerMs: 200,
    compilerMsByNode: [],
  };
}

const createRound = (oneNodeMs: number, sixteenNodesMs: number) => [
  { nodeCount: 1, dsh: createCost(oneNodeMs), distcc: createCost(33) },
  { nodeCount: 16, dsh: createCost(sixteenNodesMs), distcc: createCost(33) },
];
const rows = summarizeScaling([createRound(10, 15), createRound(20, 20), createRound(25, 50)]);

it('pairs the largest cluster with the smallest in each round', () => {
  expect(rows.find(({ unit }) => unit === 'x')).toMatchObject({
    name: 'CPU time with 16 nodes relative to 1 node',
    value: 1.5,
    baselines: { distcc: 1 },
  });
});

it('estimates the remote CPUs that a core, the agent, the daemon and the link can feed', () => {
  const estimates = rows.filter(({ unit }) => unit === 'CPUs');
  expect(estimates.map(({ value }) => value)).toEqual([50, 200, 500, 2_500]);
  expect(estimates[0]!.baselines).toEqual({ 'for the measured compile': 10 });
});

it('notices a node that has compiled nothing', () => {
  expect(findImbalance({ compilerMs: 200, compilerMsByNode: [180, 20] }, 10)).toBeUndefined();
  expect(findImbalance({ compilerMs: 200, compilerMsByNode: [199, 1] }, 10)).toMatch(/^1 of/);
});

it('draws a bar for each quantity, cluster and tool', () => {
  const svg = drawScalingChart(rows);
  expect(svg.match(/<path /g)).toHaveLength(12);
  expect(svg).toMatch(/CPU time.*>20<.*>33<.*>1<.*>16<.*wake-ups.*>90<.*traffic.*>50</s);
});
