/** Results of benchmarks, as they are printed and as `--json` writes them. */
import { alignColumns } from '../sim/report.ts';
import type { Figure } from './statistics.ts';

export interface Row {
  readonly bench: string;
  readonly name: string;
  readonly value: number;
  readonly unit: string;
  /** As text, such as `<= 3.1 ms: 0.25 x ssh, ControlMaster`; null if there is no goal. */
  readonly goal: string | null;
  readonly met: boolean | null;
  readonly samples: number;
  /** The same figure for other tools, measured in the same run and in the same unit. */
  readonly peers: Readonly<Record<string, number>>;
  /** The quartiles: half of the samples are between them. null if the value is no median. */
  readonly spread: Figure['spread'];
  /** The quartiles of each of `peers`. */
  readonly peerSpreads: Readonly<Record<string, Figure['spread']>>;
}

/** A row as `--json` writes it. */
export interface RecordedRow extends Row {
  /** The command, the day and the machine. */
  readonly run: string;
}

export interface Goal {
  readonly relation: '<=' | '>=';
  readonly limit: number;
  /** How the limit was computed, if it depends on another figure. */
  readonly basis?: string;
}

export type Peers = Readonly<Record<string, Figure | undefined>>;

/** @param peers the figures of other tools; undefined ones are left out. */
export function makeRow(
  [bench, name]: readonly [bench: string, name: string],
  figure: Figure,
  unit: string,
  { goal, peers = {} }: { readonly goal?: Goal | undefined; readonly peers?: Peers } = {},
): Row {
  const known = Object.entries(peers).filter(([, each]) => each !== undefined);
  return {
    bench,
    name,
    value: round(figure.value),
    unit,
    goal: goal ? describeGoal(goal, unit) : null,
    met: goal ? isMet(figure.value, goal) : null,
    samples: figure.samples,
    peers: Object.fromEntries(known.map(([peer, each]) => [peer, round(each!.value)])),
    spread: roundSpread(figure),
    peerSpreads: Object.fromEntries(known.map(([peer, each]) => [peer, roundSpread(each!)])),
  };
}

function roundSpread({ spread }: Figure): Figure['spread'] {
  return spread && [round(spread[0]), round(spread[1])];
}

/** Three significant digits: measurements on a noisy machine are no more precise. */
function formatNumber(value: number): string {
  const digits = Math.max(0, 2 - Math.floor(Math.log10(Math.abs(value) || 1)));
  return value.toFixed(Math.min(digits, 3));
}

function describeGoal({ relation, limit, basis }: Goal, unit: string): string {
  const text = `${relation} ${formatNumber(limit)} ${unit}`.trimEnd();
  return basis === undefined ? text : `${text}: ${basis}`;
}

function isMet(value: number, { relation, limit }: Goal): boolean {
  return relation === '<=' ? value <= limit : value >= limit;
}

/** Six digits: more would be noise and make two JSON files hard to compare. */
function round(value: number): number {
  return Number(value.toPrecision(6));
}

/** Padded columns, with a line for each row and its peers below it. */
export function formatTable(rows: readonly Row[]): string {
  const lines = rows.flatMap((row) => [
    [row.bench, row.name, measured(row), verdict(row), `${row.samples}`],
    ...Object.entries(row.peers).map(([peer, value]) => [
      '',
      `  beside ${peer}`,
      measured({ value, unit: row.unit, spread: row.peerSpreads[peer] ?? null }),
      ratio(row.value, value),
      '',
    ]),
  ]);
  return alignColumns([['BENCH', 'WHAT', 'FIGURE (QUARTILES)', 'GOAL', 'SAMPLES'], ...lines]);
}

function measured({ value, unit, spread }: Pick<Row, 'value' | 'unit' | 'spread'>): string {
  const around = spread ? ` (${spread.map(formatNumber).join(' to ')})` : '';
  return `${formatNumber(value)} ${unit}${around}`;
}

function verdict({ goal, met }: Row): string {
  return goal === null ? '-' : `${met ? 'met' : 'MISSED'}: ${goal}`;
}

/** This row's figure relative to the other one. */
function ratio(value: number, other: number): string {
  return other === 0 ? '' : `${(value / other).toFixed(2)} x`;
}
