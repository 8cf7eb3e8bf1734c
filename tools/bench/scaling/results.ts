/** Summarizes the samples of the `scaling` benchmark as result rows. */
import { formatCount } from '../../../src/core/text/quantity.ts';
import { makeRow, type ResultRow } from '../result-row.ts';
import { median } from '../statistics.ts';
import type { CompileCost, Role } from './compile-cost.ts';

/** One build with each tool on one cluster. */
export interface ScalingSample {
  readonly nodeCount: number;
  readonly dsh: CompileCost;
  readonly distcc: CompileCost;
}

/** The quantities that have a row for each cluster, whose name is `TITLE: N nodes`. */
export const quantities = [
  { field: 'cpuMs', title: 'CPU time per compile', unit: 'ms' },
  { field: 'wakeUps', title: 'wake-ups per compile', unit: '' },
  { field: 'linkKilobytes', title: 'link traffic per compile', unit: 'kB' },
] as const;

/** Returns the rows. Each round has a sample of every cluster, from the smallest to the largest. */
export function summarizeScaling(rounds: readonly (readonly ScalingSample[])[]): ResultRow[] {
  const clusters = rounds[0]!.map((_, index) => rounds.map((round) => round[index]!));
  const [smallest, largest] = [clusters[0]!, clusters.at(-1)!];
  const pairGrowth = (tool: 'dsh' | 'distcc') =>
    median(largest.map((sample, round) => sample[tool].cpuMs / smallest[round]![tool].cpuMs));
  const growthName = `CPU time with ${describeSize(largest)} relative to ${describeSize(smallest)}`;
  return [
    ...quantities.flatMap(({ field, title, unit }) =>
      clusters.map((samples) => compareTools(title, samples, unit, (cost) => cost[field])),
    ),
    makeRow(['scaling', growthName], pairGrowth('dsh'), 'x', { distcc: pairGrowth('distcc') }),
    splitByRole(smallest),
    splitByRole(largest),
    compareTools("the remote compiler's CPU time", largest, 'ms', (cost) => cost.compilerMs),
    ...estimateCapacity(largest),
  ];
}

function compareTools(
  title: string,
  samples: readonly ScalingSample[],
  unit: string,
  measure: (cost: CompileCost) => number,
): ResultRow {
  const summarize = (tool: 'dsh' | 'distcc') => median(samples.map((each) => measure(each[tool])));
  const name = `${title}: ${describeSize(samples)}`;
  return makeRow(['scaling', name], summarize('dsh'), unit, { distcc: summarize('distcc') });
}

function splitByRole(samples: readonly ScalingSample[]): ResultRow {
  const roles = Object.keys(samples[0]!.dsh.cpuMsByRole) as Role[];
  const parts = roles.map(
    (role) => [role, median(samples.map(({ dsh }) => dsh.cpuMsByRole[role]))] as const,
  );
  const total = median(samples.map(({ dsh }) => dsh.cpuMs));
  const name = `CPU time by process: ${describeSize(samples)}`;
  return makeRow(['scaling', name], total, 'ms', Object.fromEntries(parts));
}

/**
 * Estimates how many remote CPUs a caller can keep busy. A core that spends C on each compile of
 * length T keeps T / C remote CPUs busy.
 */
function estimateCapacity(samples: readonly ScalingSample[]): ResultRow[] {
  const estimate = (name: string, toCostMs: (cost: CompileCost) => number): ResultRow => {
    const oneSecond = median(samples.map(({ dsh }) => 1_000 / toCostMs(dsh)));
    const measured = median(samples.map(({ dsh }) => dsh.compilerMs / toCostMs(dsh)));
    return makeRow(['scaling', `estimate for compiles of 1 s: ${name}`], oneSecond, 'CPUs', {
      'for the measured compile': measured,
    });
  };
  return [
    estimate('remote CPUs per core of the caller', (cost) => cost.cpuMs),
    estimate('limit of the single-threaded agent', (cost) => cost.cpuMsByRole.agent),
    estimate('limit of the single-threaded daemon', (cost) => cost.cpuMsByRole.daemon),
    // 1 Gbit/s is 125 kB per millisecond.
    estimate('limit of a 1 Gbit/s link', (cost) => cost.linkKilobytes / 125),
  ];
}

function describeSize(samples: readonly ScalingSample[]): string {
  return formatCount(samples[0]!.nodeCount, 'node');
}
