/**
 * Validates the simulation against queueing theory, and compares the placement strategies.
 *
 * @module-tag slow
 */
import { describe, expect, it } from 'vitest';
import { forecastFinishes, oracleStrategies } from '../../../../tools/sim/placement/oracle.ts';
import {
  type PlacementStrategy,
  randomStrategy,
  dshStrategy,
} from '../../../../tools/sim/placement/placers.ts';
import { runBestVariant, runWorkload } from '../../../../tools/sim/placement/run.ts';
import {
  identicalNodes,
  cpuBoundJob,
  poissonArrivals,
  type Workload,
  workloads,
} from '../../../../tools/sim/placement/workloads.ts';
import { exponential } from '../../../../tools/sim/random.ts';
import { meanOf } from '../../../../tools/sim/report.ts';

function steady(nodes: number, load: number, jobs: number): Workload {
  const jobsPerSecond = nodes * load;
  return {
    name: 'test',
    title: 'test',
    nodes: identicalNodes(nodes, 1),
    metric: 'slowdown',
    arrivals: (random) =>
      poissonArrivals(random, nodes, jobsPerSecond, jobs, () =>
        cpuBoundJob(exponential(random, 1000)),
      ),
  };
}

function slowdown(
  workload: Workload,
  strategy: PlacementStrategy,
  seeds: readonly number[],
): number {
  return meanOf(seeds.map((seed) => runWorkload(workload, strategy, seed).meanSlowdown));
}

describe('processor sharing', () => {
  it.each([0.3, 0.5, 0.7])(
    'gives random placement a slowdown of 1/(1 - load) at load %s',
    (load) => {
      const measured = slowdown(steady(16, load, 20_000), randomStrategy, [1, 2, 3]);
      expect(measured * (1 - load)).toBeCloseTo(1, 1);
    },
  );
});

describe('the placement strategies', () => {
  const small = steady(8, 0.6, 1500);
  const strategies = [randomStrategy, dshStrategy, ...oracleStrategies];

  it.each(strategies.map((strategy) => [strategy.name, strategy] as const))(
    '%s places every job deterministically',
    (_, strategy) => {
      const result = runWorkload(small, strategy, 1);
      expect(result.refused + result.lost).toBe(0);
      expect(result.meanSlowdown).toBeGreaterThanOrEqual(1);
      expect(runWorkload(small, strategy, 1)).toEqual(result);
    },
  );

  it('rank in the expected order: oracle, dsh, random', () => {
    const order = [oracleStrategies[0], dshStrategy, randomStrategy];
    const slowdowns = order.map((strategy) => slowdown(small, strategy, [1, 2]));
    expect(slowdowns).toEqual(slowdowns.toSorted((a, b) => a - b));
  });
});

it('the oracle forecasts how jobs share a CPU', () => {
  const jobs = [600, 200, Infinity].map(cpuBoundJob);
  const finishesMs = forecastFinishes({ cpus: 1, speed: 2, totalBytes: 1 }, jobs);
  expect(jobs.map((job) => finishesMs.get(job))).toEqual([700, 300, undefined]);
});

it.each([
  ['fast-small-nodes-15', 1.05],
  ['fast-small-nodes-50', 1.15],
  ['laptop-80', 1.15],
])('on %s, dsh is within a factor of %d of the oracle', (name, factor) => {
  const workload = workloads.find((each) => each.name === name)!;
  const reference = runBestVariant(workload, oracleStrategies, 1).meanSlowdown;
  expect(slowdown(workload, dshStrategy, [1])).toBeLessThan(factor * reference);
});

describe('the workloads', () => {
  it.each(workloads.map((workload) => [workload.name, workload] as const))(
    '%s generates the same time-ordered jobs for the same seed',
    (_, workload) => {
      let state = 1;
      const random = (): number => {
        state = (state * 16_807) % 2_147_483_647;
        return state / 2_147_483_647;
      };
      const arrivals = workload.arrivals(random);
      state = 1;
      expect(workload.arrivals(random)).toEqual(arrivals);
      const times = arrivals.map(({ atMs }) => atMs);
      expect(times).toEqual(times.toSorted((a, b) => a - b));
    },
  );
});
