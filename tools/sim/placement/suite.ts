/**
 * The `placement` suite. It runs three strategies on every workload: dsh, random placement, and an
 * _oracle_ that knows true speeds and remaining work. The suite then checks dsh's results against fixed
 * limits, called _goals_.
 */
import { listSeeds, type SimOptions } from '../options.ts';
import { type Goal, meanOf, pairedRatios, type Row, createRow } from '../report.ts';
import { oracleStrategies } from './oracle.ts';
import { randomStrategy, dshStrategy } from './placers.ts';
import { type RunResult, runBestVariant } from './run.ts';
import { type Workload, workloads } from './workloads.ts';

const strategies = [[randomStrategy], [dshStrategy], oracleStrategies] as const;

/** The runs of one strategy on one workload, in seed order. */
interface StrategyRuns {
  readonly workload: Workload;
  readonly strategyName: string;
  readonly runs: readonly RunResult[];
}

/** A measurement of dsh, with the goal that it must meet on each of several workloads. */
interface Criterion {
  readonly title: string;
  readonly unit: string;
  readonly getValue: (run: RunResult) => number;
  /**
   * Returns the names of the workload and strategy that serve as the baseline for `workload`. If
   * this is set, the criterion is a ratio: dsh's result on `workload` divided by the baseline's.
   */
  readonly baseline?: (workload: string) => readonly [string, string];
  readonly goals: readonly (readonly [workload: string, goal: Goal])[];
}

/** Runs the suite and returns its result rows. */
export function runPlacementSuite(options: SimOptions, log: (line: string) => void): Row[] {
  const seeds = listSeeds(options);
  const results = selectWorkloads(options).flatMap((workload) =>
    strategies.map((variants): StrategyRuns => {
      const [strategy] = variants;
      const runs = seeds.map((seed) => runBestVariant(workload, variants, seed));
      log(
        `${workload.name} ${strategy.name}: ${meanOf(runs.map(({ metric }) => metric)).toFixed(4)}`,
      );
      return { workload, strategyName: strategy.name, runs };
    }),
  );
  return [
    ...results.map(createMetricRow),
    ...criteria.flatMap((criterion) => createGoalRows(criterion, results)),
  ];
}

/** Returns the workloads that match `--workloads` and `--nodes`. */
export function selectWorkloads({ workloads: names, nodes }: SimOptions): Workload[] {
  return workloads.filter(
    (workload) =>
      (names === undefined || names.includes(workload.name)) &&
      (nodes === undefined || workload.nodes.length === nodes),
  );
}

function createMetricRow({ workload, strategyName, runs }: StrategyRuns): Row {
  const isBurst = workload.metric === 'makespan';
  const description = isBurst ? 'makespan' : 'mean slowdown';
  const name = `${workload.name} (${workload.title}), ${strategyName}: ${description}`;
  const values = runs.map(({ metric }) => metric);
  return createRow('placement', name, isBurst ? 's' : 'x', values);
}

const oracleBaseline = (workload: string) => [workload, 'oracle'] as const;
/** The workloads on which dsh's mean slowdown must be within 2% of the oracle's. */
const easyWorkloads = [
  'short-jobs',
  'medium-jobs',
  'many-nodes',
  'mixed-cpu-counts',
  'long-jobs',
  'mixed-speeds',
  'heavy-tailed-jobs',
];

const criteria: readonly Criterion[] = [
  {
    title: 'mean slowdown relative to the oracle',
    unit: 'x',
    getValue: (run) => run.meanSlowdown,
    baseline: oracleBaseline,
    goals: workloads.map(({ name }) => [name, ['<=', easyWorkloads.includes(name) ? 1.02 : 1.15]]),
  },
  {
    title: 'p99 slowdown relative to the oracle',
    unit: 'x',
    getValue: (run) => run.p99Slowdown,
    baseline: oracleBaseline,
    goals: easyWorkloads.map((name) => [name, ['<=', 1.25]]),
  },
  {
    title: 'mean slowdown',
    unit: 'x',
    getValue: (run) => run.meanSlowdown,
    goals: [['fast-small-nodes-15', ['<=', 1.05]]],
  },
  {
    title: 'relative to random placement',
    unit: 'x',
    getValue: (run) => run.metric,
    baseline: (workload) => [workload, randomStrategy.name],
    // Until they compute, jobs that start idle look like no load, and gather on the fast nodes.
    goals: workloads.map(({ name }) => [name, ['<=', name === 'idle-start-80' ? 1.1 : 1]]),
  },
  {
    title: 'makespan relative to the oracle',
    unit: 'x',
    getValue: (run) => run.metric,
    baseline: oracleBaseline,
    goals: [
      ['burst-from-one-node', ['<=', 1.05]],
      ['burst-from-all-nodes', ['<=', 1.08]],
    ],
  },
  {
    title: 'mean slowdown relative to a run without faults',
    unit: 'x',
    getValue: (run) => run.meanSlowdown,
    baseline: () => ['short-jobs', dshStrategy.name],
    goals: [
      ['light-packet-loss', ['<=', 1.03]],
      ['heavy-packet-loss', ['<=', 1.1]],
      ['daemon-stalls', ['<=', 1.03]],
    ],
  },
  {
    title: 'mean slowdown relative to a run on a fast network',
    unit: 'x',
    getValue: (run) => run.meanSlowdown,
    baseline: () => ['short-jobs', dshStrategy.name],
    goals: [
      ['distant-submitter', ['<=', 1.05]],
      ['distant-nodes', ['<=', 1.05]],
      ['one-distant-node', ['<=', 1.05]],
    ],
  },
  {
    title: 'connections to a node dead for over 4.5 s',
    unit: 'attempts',
    getValue: (run) => run.attemptsOnDeadNodes,
    goals: [['node-crashes', ['<=', 0]]],
  },
  // The placement latency covers only network time. The benchmarks measure the processing time of
  // real daemons.
  {
    title: 'placement latency p50',
    unit: 'ms',
    getValue: (run) => run.latencyP50Ms,
    goals: [
      ['short-jobs', ['<=', 1]],
      ['one-distant-node', ['<=', 1]],
      // At most one round trip.
      ['distant-submitter', ['<=', 31]],
    ],
  },
  {
    title: 'placement latency p99',
    unit: 'ms',
    getValue: (run) => run.latencyP99Ms,
    goals: [
      ['short-jobs', ['<=', 5]],
      // A placement may wait once for a node that has just died.
      ['node-crashes', ['<=', 105]],
    ],
  },
  // If jobs declare their memory use, no node runs out of memory.
  {
    title: 'nodes that thrash',
    unit: 'times',
    getValue: (run) => run.thrashingCount,
    goals: [['memory-hungry-jobs', ['<=', 0]]],
  },
];

/** Returns one row for each goal whose workload was run. */
function createGoalRows(
  { title, unit, getValue, baseline, goals }: Criterion,
  results: readonly StrategyRuns[],
): Row[] {
  const valuesOf = (workload: string, strategyName: string): number[] | undefined =>
    results
      .find((result) => result.workload.name === workload && result.strategyName === strategyName)
      ?.runs.map(getValue);
  return goals.flatMap(([workload, goal]) => {
    const values = valuesOf(workload, dshStrategy.name);
    const baselines = baseline ? valuesOf(...baseline(workload)) : values?.map(() => 1);
    if (!values || !baselines) return [];
    return [
      createRow('placement', `${title}: ${workload}`, unit, pairedRatios(values, baselines), goal),
    ];
  });
}
