/**
 * Validates the simulation against queueing theory, and compares the placement strategies.
 *
 * @module-tag slow
 */
import { describe, expect, it } from 'vitest';
import {
  oracleStrategy,
  type PlacementStrategy,
  strategies,
  randomStrategy,
  dshStrategy,
} from '../../../../tools/sim/placement/placers.ts';
import { runWorkload } from '../../../../tools/sim/placement/run.ts';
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
    const order = [oracleStrategy, dshStrategy, randomStrategy];
    const slowdowns = order.map((strategy) => slowdown(small, strategy, [1, 2]));
    expect(slowdowns).toEqual(slowdowns.toSorted((a, b) => a - b));
  });
});

describe('the workloads', () => {
  it.each(workloads.map((workload) => [workload.name, workload] as const))(
    '%s generates the same time-ordered jobs for the same seed',
    (_, workload) => {
      let state = 1;
      const random = (): number => (state = (state * 16_807) % 2_147_483_647) / 2_147_483_647;
      const arrivals = workload.arrivals(random);
      state = 1;
      expect(workload.arrivals(random)).toEqual(arrivals);
      const times = arrivals.map(({ atMs }) => atMs);
      expect(times).toEqual(times.toSorted((a, b) => a - b));
    },
  );
});
