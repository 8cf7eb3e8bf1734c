/** The result rows of benchmarks, as `--json` writes them and as the terminal shows them. */
import { alignColumns } from '../sim/report.ts';
import type { Statistic } from './statistics.ts';

/**
 * One measurement of dsh, with its _baselines_: the other tools or configurations that it is
 * compared with.
 */
export interface ResultRow {
  /** The benchmark's name on the command line. */
  readonly bench: string;
  /** What was measured. */
  readonly name: string;
  readonly value: number;
  readonly unit: string;
  /** The number of samples from which `value` was computed, or null if it is unknown. */
  readonly samples: number | null;
  /**
   * The same measurement for other tools or configurations, from the same run and in the same unit.
   */
  readonly baselines: Readonly<Record<string, number>>;
  /** The lower and upper quartile, or null if the value is not a median of several samples. */
  readonly spread: Statistic['spread'];
  /** The quartiles of each baseline. */
  readonly baselineSpreads: Readonly<Record<string, Statistic['spread']>>;
}

/** How, when and where a benchmark ran. */
export interface Conditions {
  readonly command: string;
  /** The date of the run, as YYYY-MM-DD. */
  readonly date: string;
  /** The hardware, and the versions of Linux and Node.js. */
  readonly system: string;
}

/** One run of one benchmark. `--json` files and those in docs/benchmarks are lists of these. */
export interface RecordedRun extends Conditions {
  readonly rows: readonly ResultRow[];
}

/** Statistics to compare with, by name. */
export type Baselines = Readonly<Record<string, Statistic | undefined>>;

/** Creates a row. Baselines that are `undefined` are omitted. */
export function makeRow(
  [bench, name]: readonly [bench: string, name: string],
  statistic: Statistic,
  unit: string,
  baselines: Baselines = {},
): ResultRow {
  const present = Object.entries(baselines).filter(([, each]) => each !== undefined);
  return {
    bench,
    name,
    value: round(statistic.value),
    unit,
    samples: statistic.samples,
    baselines: Object.fromEntries(
      present.map(([baseline, each]) => [baseline, round(each!.value)]),
    ),
    spread: roundSpread(statistic),
    baselineSpreads: Object.fromEntries(
      present.map(([baseline, each]) => [baseline, roundSpread(each!)]),
    ),
  };
}

function roundSpread({ spread }: Statistic): Statistic['spread'] {
  return spread && [round(spread[0]), round(spread[1])];
}

/** Formats three significant digits, because more would be measurement noise. */
function formatNumber(value: number): string {
  const digits = Math.max(0, 2 - Math.floor(Math.log10(Math.abs(value) || 1)));
  return value.toFixed(Math.min(digits, 3));
}

/**
 * Rounds to six significant digits. More would be noise, and would make two JSON files hard to
 * compare.
 */
function round(value: number): number {
  return Number(value.toPrecision(6));
}

/** Formats rows as a table with aligned columns. Each row is followed by one line per baseline. */
export function formatTable(rows: readonly ResultRow[]): string {
  const lines = rows.flatMap((row) => [
    [row.bench, row.name, formatResult(row), '', `${row.samples}`],
    ...Object.entries(row.baselines).map(([name, value]) => [
      '',
      `  vs. ${name}`,
      formatResult({ value, unit: row.unit, spread: row.baselineSpreads[name] ?? null }),
      formatRatio(row.value, value),
      '',
    ]),
  ]);
  return alignColumns([
    ['BENCH', 'MEASUREMENT', 'RESULT (QUARTILES)', 'RATIO', 'SAMPLES'],
    ...lines,
  ]);
}

/** Formats the line that accompanies a run's results. */
export function formatConditions({ command, date, system }: Conditions): string {
  return `${command}; ${date}; ${system}`;
}

/** Formats a value with its unit and quartiles, as in `6.81 ms (6.25 to 7.44)`. */
export function formatResult({
  value,
  unit,
  spread,
}: Pick<ResultRow, 'value' | 'unit' | 'spread'>): string {
  const quartiles = spread ? ` (${spread.map(formatNumber).join(' to ')})` : '';
  return `${formatNumber(value)} ${unit}${quartiles}`;
}

/** Formats dsh's value as a multiple of a baseline's. */
function formatRatio(value: number, baselineValue: number): string {
  return baselineValue === 0 ? '' : `${(value / baselineValue).toFixed(2)} x`;
}
