/** Collects the samples of a build comparison, and summarizes them as result rows. */
import type { BenchContext } from '../context.ts';
import { makeRow, type ResultRow } from '../result-row.ts';
import { convertStatistic, median, type Statistic } from '../statistics.ts';
import type { BuildSample } from './contender.ts';

/** The samples so far. Each addition is logged, and saves the rows. */
export interface BuildResults {
  addBuild(label: string, sample: BuildSample): void;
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
/** The name of the contender that all others are compared with. */
export const DSH_MAKE = 'dsh-make';

type Labeled<T> = readonly [label: string, value: T];

/** Creates an empty collection. `title` describes the build and the hosts. */
export function createResults(
  context: Pick<BenchContext, 'log' | 'saveRows'>,
  { bench, title }: { readonly bench: string; readonly title: string },
): BuildResults {
  const builds: Labeled<BuildSample>[] = [];
  const trials: Labeled<number>[] = [];
  const noOps: Labeled<number>[] = [];
  const otherRows: ResultRow[] = [];
  const toRows = (): ResultRow[] => [
    ...summarizeBuilds(bench, title, builds),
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
    addBuild: (label, sample) => add(builds, [label, sample], `${label}: ${describe(sample)}`),
    addTrial: (label, sample) =>
      add(trials, [label, sample.seconds], `sweep: ${label}: ${describe(sample)}`),
    addNoOp: (program, seconds) =>
      add(noOps, [program, 1_000 * seconds], `nothing to do: ${program}: ${seconds.toFixed(3)} s`),
    addRow: (row) => add(otherRows, row, `${row.name}: ${row.value}`),
  };
}

function summarizeBuilds(
  bench: string,
  title: string,
  builds: readonly Labeled<BuildSample>[],
): ResultRow[] {
  const summarize = (field: keyof BuildSample) =>
    toMedians(builds.map(([label, sample]) => [label, sample[field]]));
  const isDistributed = ([label]: Labeled<unknown>): boolean => label !== SINGLE_HOST;
  const seconds = summarize('seconds');
  const distributed = seconds.filter(isDistributed);
  const singleHost = seconds.find((each) => !isDistributed(each));
  const [rival] = distributed
    .filter((each) => !isDsh(each) && !each[0].endsWith(', warm'))
    .sort((a, b) => a[1].value - b[1].value);
  const dshOnLan = distributed.filter(isDsh).slice(0, 1);
  const remotePercent = summarize('remotePercent').filter(isDistributed);
  return [
    ...compare([bench, title], seconds, 's'),
    ...compare([bench, 'speed-up over one node'], toSpeedUps(distributed, singleHost), 'x'),
    ...compare([bench, 'speed-up over the fastest other tool'], toSpeedUps(dshOnLan, rival), 'x'),
    ...compare([bench, 'CPU time'], summarize('cpuSeconds'), 's'),
    ...compare([bench, 'share of CPU time on remote nodes'], remotePercent, '%'),
  ];
}

function toMedians(samples: readonly Labeled<number>[]): Labeled<Statistic>[] {
  return [...new Set(samples.map(([label]) => label))].map((label) => [
    label,
    median(samples.filter(([each]) => each === label).map(([, value]) => value)),
  ]);
}

function toSpeedUps(
  times: readonly Labeled<Statistic>[],
  reference: Labeled<Statistic> | undefined,
): Labeled<Statistic>[] {
  if (!reference) return [];
  const toSpeedUp = (seconds: number): number => reference[1].value / seconds;
  return times.map(([label, time]) => [label, convertStatistic(time, toSpeedUp)]);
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

function describe({ seconds, cpuSeconds, remotePercent }: BuildSample): string {
  return `${seconds.toFixed(1)} s, ${cpuSeconds.toFixed(1)} s of CPU time, ${remotePercent.toFixed(0)} % remote`;
}
