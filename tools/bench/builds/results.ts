/** Collects the samples of a build comparison, and summarizes them as result rows. */
import type { BenchContext } from '../context.ts';
import { makeRow, type ResultRow } from '../result-row.ts';
import { median, type Statistic } from '../statistics.ts';
import { type BuildSample, SUBMIT_ONLY } from './contender.ts';

/** The samples so far. Each addition is logged, and saves the rows. */
export interface BuildResults {
  addBuild(label: string, sample: BuildSample): void;
  /** Ends the current round. Ratios compare only builds of the same round. */
  startNextRound(): void;
  /** Adds a build of the sweep that finds each tool's fastest variant. */
  addTrial(label: string, sample: BuildSample): void;
  /** Adds a build with nothing to do. */
  addNoOp(program: string, seconds: number): void;
  addRow(row: ResultRow): void;
  /** Returns the rows. The first one has the times of the builds. */
  toRows(): readonly ResultRow[];
}

/** The label of the build on a single host. */
export const SINGLE_HOST = 'make on one node, -j2';
/** The label of the build on a single host with `--estimate-baseline`. */
export const ESTIMATED_SINGLE_HOST = `${SINGLE_HOST}, estimated`;
/** The name of the row that compares each build with the one on a single host. */
export const SPEED_UP = 'speed-up over one node';
/** The name of the contender that all others are compared with. */
export const DSH_MAKE = 'dsh-make';

type Labeled<T> = readonly [label: string, value: T];
type Round = readonly Labeled<BuildSample>[];

/** Creates an empty collection. `title` describes the build and the hosts. */
export function createResults(
  context: Pick<BenchContext, 'log' | 'saveRows'>,
  { bench, title }: { readonly bench: string; readonly title: string },
): BuildResults {
  const rounds: Labeled<BuildSample>[][] = [[]];
  const trials: Labeled<number>[] = [];
  const noOps: Labeled<number>[] = [];
  const otherRows: ResultRow[] = [];
  const toRows = (): ResultRow[] => [
    ...summarizeBuilds(bench, title, rounds),
    ...compare([bench, 'nothing to do'], toMedians(noOps), 'ms'),
    ...otherRows,
    ...compare([bench, 'sweep with warm caches'], toMedians(trials), 's'),
  ];
  const add = <T>(list: T[], entry: T, message: string): void => {
    list.push(entry);
    context.log(message);
    context.saveRows?.(toRows());
  };
  return {
    toRows,
    addBuild: (label, sample) =>
      add(rounds.at(-1)!, [label, sample], `${label}: ${describe(sample)}`),
    startNextRound: () => void rounds.push([]),
    addTrial: (label, sample) =>
      add(trials, [label, sample.seconds], `sweep: ${label}: ${describe(sample)}`),
    addNoOp: (program, seconds) =>
      add(noOps, [program, 1_000 * seconds], `nothing to do: ${program}: ${seconds.toFixed(3)} s`),
    addRow: (row) => add(otherRows, row, `${row.name}: ${row.value}`),
  };
}

function summarizeBuilds(bench: string, title: string, rounds: readonly Round[]): ResultRow[] {
  const summarize = (measure: (sample: BuildSample) => number) =>
    toMedians(rounds.flat().map(([label, sample]) => [label, measure(sample)]));
  const seconds = summarize((sample) => sample.seconds);
  const cpuSeconds = summarize((sample) => sample.cpuSeconds);
  const callerCpuSeconds = summarize((sample) => sample.callerCpuSeconds).filter(isDistributed);
  const remotePercent = summarize(toRemotePercent).filter(isDistributed);
  const ranking = seconds.toSorted((a, b) => a[1].value - b[1].value).map(([label]) => label);
  return [
    ...compare([bench, title], seconds, 's'),
    ...listRatios(rounds, ranking).flatMap(([name, ratios]) => compare([bench, name], ratios, 'x')),
    ...compare([bench, 'CPU time'], cpuSeconds, 's'),
    ...compare([bench, "caller's CPU time"], callerCpuSeconds, 's'),
    ...compare([bench, 'share of CPU time on remote nodes'], remotePercent, '%'),
  ];
}

/** Returns the paired ratios, by the name of their row. `ranking` lists the labels, fastest first. */
function listRatios(
  rounds: readonly Round[],
  ranking: readonly string[],
): Labeled<Labeled<Statistic>[]>[] {
  const findFastest = (pattern: RegExp) => ranking.find((label) => pattern.test(label));
  const singleHost = ranking.find((label) => label.startsWith(SINGLE_HOST));
  const rival = findFastest(/^(distcc|icecream)(?!.*, warm$)/);
  const toSpeedUp = (own: BuildSample, other: BuildSample): number => other.seconds / own.seconds;
  const divide = (field: keyof BuildSample, pattern: RegExp): Labeled<Statistic>[] =>
    pairWith(rounds, findFastest(pattern), (own, other) => own[field] / other[field]);
  const isSubmitOnly = ([label]: Labeled<unknown>): boolean => label.includes(SUBMIT_ONLY);
  const isUsualDsh = (each: Labeled<unknown>): boolean => isDsh(each) && !isSubmitOnly(each);
  const plainDistcc = /^distcc, -j\d+$/;
  return [
    [SPEED_UP, pairWith(rounds, singleHost, toSpeedUp).filter(isDistributed)],
    [
      'speed-up over the fastest other tool',
      pairWith(rounds, rival, toSpeedUp).filter(isDsh).slice(0, 1),
    ],
    ['time relative to the fastest distcc', divide('seconds', /^distcc/).filter(isUsualDsh)],
    [
      'time relative to distcc without localhost',
      divide('seconds', plainDistcc).filter(isSubmitOnly),
    ],
    [
      "caller's CPU time relative to distcc without localhost",
      divide('callerCpuSeconds', plainDistcc).filter(isSubmitOnly),
    ],
  ];
}

/** Returns each label's median ratio to the `reference` build, over the rounds that have both. */
function pairWith(
  rounds: readonly Round[],
  reference: string | undefined,
  toRatio: (own: BuildSample, other: BuildSample) => number,
): Labeled<Statistic>[] {
  return toMedians(
    rounds.flatMap((round) => {
      const other = round.find(([label]) => label === reference)?.[1];
      return other ? round.map(([label, own]) => [label, toRatio(own, other)] as const) : [];
    }),
  );
}

function toMedians(samples: readonly Labeled<number>[]): Labeled<Statistic>[] {
  return [...new Set(samples.map(([label]) => label))].map((label) => [
    label,
    median(samples.filter(([each]) => each === label).map(([, value]) => value)),
  ]);
}

/** Returns a row for dsh-make with the other entries as baselines, or no row without entries. */
function compare(
  [bench, name]: readonly [bench: string, name: string],
  entries: readonly Labeled<Statistic>[],
  unit: string,
): ResultRow[] {
  const main = entries.find(isDsh) ?? entries[0];
  if (!main) return [];
  const baselines = Object.fromEntries(entries.filter((each) => each !== main));
  return [makeRow([bench, `${name}: ${main[0]}`], main[1], unit, baselines)];
}

function isDsh([label]: Labeled<unknown>): boolean {
  return label.startsWith(DSH_MAKE);
}

function isDistributed([label]: Labeled<unknown>): boolean {
  return !label.startsWith(SINGLE_HOST);
}

function toRemotePercent({ cpuSeconds, callerCpuSeconds }: BuildSample): number {
  return 100 * (1 - callerCpuSeconds / cpuSeconds);
}

function describe({ seconds, cpuSeconds, callerCpuSeconds }: BuildSample): string {
  return `${seconds.toFixed(1)} s, ${cpuSeconds.toFixed(1)} s of CPU time, ${callerCpuSeconds.toFixed(2)} s on the caller`;
}
