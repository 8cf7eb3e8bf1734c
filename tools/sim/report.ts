/** The results of the suites: rows that are printed as a table and saved as JSON. */
import { getBorderCharacters, table } from 'table';

export interface Row {
  readonly suite: string;
  readonly name: string;
  /** The mean over the seeds. */
  readonly value: number;
  readonly unit: string;
  /** `<= 1.02`; null: a value without a goal. */
  readonly goal: string | null;
  readonly met: boolean | null;
  /** Student's 95 % confidence interval of the mean; null: a single value, or a count. */
  readonly interval: readonly [number, number] | null;
  readonly seeds: number;
}

export type Goal = readonly ['<=' | '>=', number];

/** A row for the values of all seeds. Their mean must meet the goal, not the whole interval. */
export function rowOf(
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
    interval: intervalOf(values),
    seeds: values.length,
  };
}

/** Ratios over the same seeds: pairing them cancels the variation between seeds. */
export function ratiosOf(over: readonly number[], under: readonly number[]): number[] {
  return over.map((value, index) => value / under[index]!);
}

export function meanOf(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}

/** Values must be in ascending order; NaN if there are none. */
export function quantileOf(sorted: ArrayLike<number>, share: number): number {
  return sorted[Math.min(sorted.length - 1, Math.floor(share * sorted.length))] ?? Number.NaN;
}

function intervalOf(values: readonly number[]): readonly [number, number] | null {
  const mean = meanOf(values);
  const freedom = values.length - 1;
  if (freedom < 1) return null;
  const variance = values.reduce((sum, value) => sum + (value - mean) ** 2, 0) / freedom;
  const half = studentQuantile(freedom) * Math.sqrt(variance / values.length);
  return [mean - half, mean + half];
}

/** Two-sided 95 % quantiles for 1, 2, … degrees of freedom. */
const STUDENT = [12.706, 4.303, 3.182, 2.776, 2.571, 2.447, 2.365, 2.306, 2.262, 2.228];

function studentQuantile(freedom: number): number {
  // Beyond the table, the first terms of Cornish and Fisher are exact to 0.003.
  return STUDENT[freedom - 1] ?? 1.96 + 2.372 / freedom + 2.82 / freedom ** 2;
}

export function formatRows(rows: readonly Row[]): string {
  const cells = rows.map((row) => [
    row.name,
    formatNumber(row.value),
    row.unit,
    row.interval ? `[${row.interval.map(formatNumber).join(', ')}]` : '',
    row.goal ?? '',
    row.met === null ? '' : row.met ? 'met' : 'MISSED',
  ]);
  return alignColumns(cells);
}

/** Formats rows of equal length as a table without borders. */
export function alignColumns(rows: readonly (readonly string[])[]): string {
  return table(rows, {
    border: getBorderCharacters('void'),
    columnDefault: { paddingLeft: 0, paddingRight: 2 },
    drawHorizontalLine: () => false,
  }).replaceAll(/ +$/gm, '');
}

/** Four digits: the seeds give no more precision. */
function formatNumber(value: number): string {
  if (!Number.isFinite(value)) return String(value);
  return Math.abs(value) >= 1000 ? String(Math.round(value)) : String(Number(value.toPrecision(4)));
}
