/** Compares the simulation with queueing theory, and the placement rules with each other. */
import { describe, expect, it } from 'vitest';
import {
  oraclePlacer,
  type PlacerKind,
  placers,
  randomPlacer,
  shippedPlacer,
} from '../../../../tools/sim/placement/placers.ts';
import { runWorkload } from '../../../../tools/sim/placement/run.ts';
import {
  equalNodes,
  plainJob,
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
    nodes: equalNodes(nodes, 1),
    measure: 'slowdown',
    arrivals: (random) =>
      poissonArrivals(random, nodes, jobsPerSecond, jobs, () =>
        plainJob(exponential(random, 1000)),
      ),
  };
}

function slowdown(workload: Workload, kind: PlacerKind, seeds: readonly number[]): number {
  return meanOf(seeds.map((seed) => runWorkload(workload, kind, seed).meanSlowdown));
}

describe('processor sharing', () => {
  it.each([0.3, 0.5, 0.7])('slows a random choice down by 1/(1 - load) at load %s', (load) => {
    const measured = slowdown(steady(16, load, 20_000), randomPlacer, [1, 2, 3]);
    expect(measured * (1 - load)).toBeCloseTo(1, 1);
  });
});

describe('the rules', () => {
  const small = steady(8, 0.6, 1500);

  it.each(placers.map((kind) => [kind.name, kind] as const))(
    '%s places every job, the same way each time',
    (_, kind) => {
      const result = runWorkload(small, kind, 1);
      expect(result.refused + result.lost).toBe(0);
      expect(result.meanSlowdown).toBeGreaterThanOrEqual(1);
      expect(runWorkload(small, kind, 1)).toEqual(result);
    },
  );

  it('rank as they should: the oracle, the shipped one, chance', () => {
    const order = [oraclePlacer, shippedPlacer, randomPlacer];
    const figures = order.map((kind) => slowdown(small, kind, [1, 2]));
    expect(figures).toEqual(figures.toSorted((a, b) => a - b));
  });
});

describe('the workloads', () => {
  it.each(workloads.map((workload) => [workload.name, workload] as const))(
    '%s bring the same jobs for the same seed, in order',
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
