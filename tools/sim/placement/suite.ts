/**
 * `sim placement`: runs the shipped rule, chance and perfect knowledge on every workload, and compares the
 * results with goals.
 */
import { listSeeds, type SimOptions } from '../options.ts';
import { type Goal, meanOf, ratiosOf, type Row, rowOf } from '../report.ts';
import { oraclePlacer, placers, randomPlacer, shippedPlacer } from './placers.ts';
import { type RunResult, runWorkload } from './run.ts';
import { type Workload, workloads } from './workloads.ts';

/** The runs of one rule on one workload, in the order of the seeds. */
interface Cell {
  readonly workload: Workload;
  readonly placer: string;
  readonly runs: readonly RunResult[];
}

interface Criterion {
  readonly title: string;
  readonly unit: string;
  readonly of: (run: RunResult) => number;
  /** The workload and the rule by whose value it is divided. */
  readonly over?: (workload: string) => readonly [string, string];
  readonly goals: readonly (readonly [workload: string, goal: Goal])[];
}

export function runPlacement(options: SimOptions, say: (line: string) => void): Row[] {
  const seeds = listSeeds(options);
  const cells = chooseWorkloads(options).flatMap((workload) =>
    placers.map((kind): Cell => {
      const runs = seeds.map((seed) => runWorkload(workload, kind, seed));
      say(`${workload.name} ${kind.name}: ${meanOf(runs.map(({ figure }) => figure)).toFixed(4)}`);
      return { workload, placer: kind.name, runs };
    }),
  );
  return [...cells.map(cellRow), ...criteria.flatMap((criterion) => goalRows(criterion, cells))];
}

/** Returns the workloads that match `--case` and `--nodes`. */
export function chooseWorkloads({ case: names, nodes }: SimOptions): Workload[] {
  return workloads.filter(
    (workload) =>
      (names === undefined || names.includes(workload.name)) &&
      (nodes === undefined || workload.nodes.length === nodes),
  );
}

function cellRow({ workload, placer, runs }: Cell): Row {
  const isBurst = workload.measure === 'makespan';
  const what = isBurst ? 'makespan' : 'mean slowdown';
  const name = `${workload.name} (${workload.title}), ${placer}: ${what}`;
  const figures = runs.map(({ figure }) => figure);
  return rowOf('placement', name, isBurst ? 's' : 'x', figures);
}

const overOracle = (workload: string) => [workload, oraclePlacer.name] as const;
const easyCases = ['A', 'B', 'D', 'F', 'H', 'W4', 'W5'];
const meanGoals: Criterion['goals'] = [
  ...easyCases.map((name) => [name, ['<=', 1.02]] as const),
  ['G', ['<=', 1.04]],
  ['J', ['<=', 1.06]],
];

const criteria: readonly Criterion[] = [
  {
    title: 'G1 mean slowdown over the oracle’s',
    unit: 'x',
    of: (run) => run.meanSlowdown,
    over: overOracle,
    goals: meanGoals,
  },
  {
    title: 'G2 p99 slowdown over the oracle’s',
    unit: 'x',
    of: (run) => run.p99Slowdown,
    over: overOracle,
    goals: meanGoals.map(([name]) => [name, ['<=', 1.15]]),
  },
  {
    title: 'G4 over random',
    unit: 'x',
    of: (run) => run.figure,
    over: (workload) => [workload, randomPlacer.name],
    goals: workloads.map(({ name }) => [name, ['<=', 1]]),
  },
  {
    title: 'G6 makespan over the oracle’s',
    unit: 'x',
    of: (run) => run.figure,
    over: overOracle,
    goals: [
      ['W2', ['<=', 1.05]],
      ['W3', ['<=', 1.08]],
    ],
  },
  {
    title: 'G7 mean slowdown over case A',
    unit: 'x',
    of: (run) => run.meanSlowdown,
    over: () => ['A', shippedPlacer.name],
    goals: [
      ['L10', ['<=', 1.03]],
      ['L30', ['<=', 1.1]],
      ['S', ['<=', 1.03]],
    ],
  },
  {
    title: 'G9 remote shells to a node dead for over 4.5 s',
    unit: 'attempts',
    of: (run) => run.lateAttempts,
    goals: [['C', ['<=', 0]]],
  },
  // Only the time on the network: the daemons' own time is measured on real ones.
  {
    title: 'G10 decision p50',
    unit: 'ms',
    of: (run) => run.decisionP50Ms,
    goals: [['A', ['<=', 1]]],
  },
  {
    title: 'G10 decision p99',
    unit: 'ms',
    of: (run) => run.decisionP99Ms,
    goals: [
      ['A', ['<=', 5]],
      // A node that has just died may be waited for once.
      ['C', ['<=', 105]],
    ],
  },
  // Where jobs say how much memory they need, no machine runs out of it.
  {
    title: 'G11 machines that thrash',
    unit: 'times',
    of: (run) => run.thrashings,
    goals: [['W7', ['<=', 0]]],
  },
];

/** Rows for the workloads that were run. */
function goalRows({ title, unit, of, over, goals }: Criterion, cells: readonly Cell[]): Row[] {
  const valuesOf = (workload: string, placer: string): number[] | undefined =>
    cells.find((cell) => cell.workload.name === workload && cell.placer === placer)?.runs.map(of);
  return goals.flatMap(([workload, goal]) => {
    const values = valuesOf(workload, shippedPlacer.name);
    const under = over ? valuesOf(...over(workload)) : values?.map(() => 1);
    if (!values || !under) return [];
    return [rowOf('placement', `${title}: ${workload}`, unit, ratiosOf(values, under), goal)];
  });
}
