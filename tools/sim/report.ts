/**
 * Computes statistics over seeds, and formats the result rows that the suites print or save as
 * JSON.
 */
import { getBorderCharacters, table } from 'table';

/** One measurement of a suite. */
export interface Row {
  readonly suite: string;
  readonly name: string;
  /** The mean over the seeds. */
  readonly value: number;
  readonly unit: string;
  /** The goal, such as `<= 1.02`, or null if the measurement has none. */
  readonly goal: string | null;
  /** Whether the goal is met, or null if the measurement has no goal. */
  readonly met: boolean | null;
  /**
   * The 95% confidence interval of the mean, from Student's t-distribution, or null for a single
   * value.
   */
  readonly interval: readonly [number, number] | null;
  /** The number of seeds that contributed a value. */
  readonly seeds: number;
}

/** A limit that the mean of a measurement must meet, such as `['<=', 1.02]`. */
export type Goal = readonly ['<=' | '>=', number];

/**
 * Creates a result row that summarizes `values`, which has one value per seed. The goal applies to
 * their mean, not to the whole confidence interval.
 */
export function createRow(
  suite: string,
  name: string,
  unit: string,
  values: readonly number[],
  goal?: Goal,
): Row {
  const value = meanOf(values);
  const isMet = goal && (goal[0] === '<=' ? value <= goal[1] : value >= goal[1]);
  return {
    suite,
    name,
    value,
    unit,
    goal: goal?.join(' ') ?? null,
    met: isMet ?? null,
    interval: confidenceInterval(values),
    seeds: values.length,
  };
}

/**
 * Divides each seed's numerator by the same seed's denominator. Pairing by seed cancels the
 * variation between seeds.
 */
export function pairedRatios(
  numerators: readonly number[],
  denominators: readonly number[],
): number[] {
  return numerators.map((value, index) => value / denominators[index]!);
}

/** Returns the arithmetic mean, or NaN for an empty array. */
export function meanOf(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}

/**
 * Returns the quantile at `fraction` (0 to 1) of the values, which must be sorted in ascending
 * order. Returns NaN if there are no values.
 */
export function quantileOf(sorted: ArrayLike<number>, fraction: number): number {
  return sorted[Math.min(sorted.length - 1, Math.floor(fraction * sorted.length))] ?? Number.NaN;
}

function confidenceInterval(values: readonly number[]): readonly [number, number] | null {
  const mean = meanOf(values);
  const degreesOfFreedom = values.length - 1;
  if (degreesOfFreedom < 1) return null;
  const variance = values.reduce((sum, value) => sum + (value - mean) ** 2, 0) / degreesOfFreedom;
  const halfWidth = studentQuantile(degreesOfFreedom) * Math.sqrt(variance / values.length);
  return [mean - halfWidth, mean + halfWidth];
}

/** The two-sided 95 % quantiles of Student's t-distribution, for 1, 2, … degrees of freedom. */
const STUDENT_T_QUANTILES = [12.706, 4.303, 3.182, 2.776, 2.571, 2.447, 2.365, 2.306, 2.262, 2.228];

function studentQuantile(degreesOfFreedom: number): number {
  // Beyond the table, the first terms of the Cornish-Fisher expansion are accurate to 0.003.
  return (
    STUDENT_T_QUANTILES[degreesOfFreedom - 1] ??
    1.96 + 2.372 / degreesOfFreedom + 2.82 / degreesOfFreedom ** 2
  );
}

/** Formats result rows as a table. */
export function formatRows(rows: readonly Row[]): string {
  const cells = rows.map((row) => [
    row.name,
    formatNumber(row.value),
    row.unit,
    row.interval ? `[${row.interval.map(formatNumber).join(', ')}]` : '',
    row.goal ?? '',
    formatVerdict(row.met),
  ]);
  return alignColumns(cells);
}

function formatVerdict(isMet: boolean | null): string {
  if (isMet === null) return '';
  return isMet ? 'met' : 'MISSED';
}

/** Formats rows of equal length as a table without borders. */
export function alignColumns(rows: readonly (readonly string[])[]): string {
  return table(rows, {
    border: getBorderCharacters('void'),
    columnDefault: { paddingLeft: 0, paddingRight: 2 },
    drawHorizontalLine: () => false,
  }).replaceAll(/ +$/gm, '');
}

/** Rounds to four significant digits, because so few seeds do not justify more precision. */
function formatNumber(value: number): string {
  if (!Number.isFinite(value)) return String(value);
  return Math.abs(value) >= 1000 ? String(Math.round(value)) : String(Number(value.toPrecision(4)));
}
