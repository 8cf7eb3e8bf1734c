/**
 * Tables for the terminal. The libraries take time to load, so the daemon and the agent may import
 * only the types statically.
 */
import stringWidth from 'string-width';
import { table } from 'table';
import { cleanText } from './clean-text.ts';

export interface TextColumn<Row> {
  readonly title: string;
  /** Numbers are aligned to the right, texts to the left. */
  readonly isNumber: boolean;
  readonly text: (row: Row) => string;
  readonly color?: (row: Row) => Color | undefined;
  /**
   * If the table is too wide, columns with the highest rank are left out first. Those without
   * one stay.
   */
  readonly rank?: number;
}

export type Color = 'red' | 'yellow' | 'green' | 'cyan' | 'dim' | 'bold';

/** The terminal or file that shows the table. */
export interface Sheet {
  /** Its width; Infinity: no limit. */
  readonly columns: number;
  readonly paint: (color: Color, text: string) => string;
}

/** A file or a pipe. */
export const plainSheet: Sheet = { columns: Infinity, paint: (_, text) => text };

/**
 * Returns a header line and one line per row, or no lines if there are no rows. To fit the sheet,
 * it drops ranked columns and truncates the last one. Control characters in cells become `?`.
 */
export function formatTable<Row>(
  columns: readonly TextColumn<Row>[],
  rows: readonly Row[],
  sheet: Sheet = plainSheet,
): string[] {
  if (rows.length === 0) return [];
  const all = columns.map((column) => ({
    ...column,
    cells: [column.title, ...rows.map((row) => cleanText(column.text(row), Infinity))],
  }));
  const shown = sheet.columns === Infinity ? all : fitColumns(all, sheet.columns);
  const body = rows.map((row, index) =>
    shown.map(({ cells, color }) => paintCell(sheet, color?.(row), cells[index + 1]!)),
  );
  const text = table([shown.map(({ cells }) => cells[0]), ...body], {
    columns: shown.map(({ isNumber }) => ({ alignment: isNumber ? 'right' : 'left' })),
    columnDefault: { paddingLeft: 0, paddingRight: GAP_WIDTH },
    drawHorizontalLine: () => false,
    drawVerticalLine: () => false,
  });
  const [header, ...lines] = text.split('\n', rows.length + 1).map((line) => line.trimEnd());
  return [sheet.paint('dim', header!), ...lines];
}

const GAP_WIDTH = 2;
/** A narrower last column would be useless. */
const LAST_WIDTH_MIN = 8;

interface FilledColumn {
  readonly rank?: number;
  readonly cells: readonly string[];
}

function fitColumns<Column extends FilledColumn>(all: readonly Column[], room: number): Column[] {
  let columns = all.map((column) => ({ column, width: widthOf(column) }));
  const roomForLast = (): number =>
    columns.slice(0, -1).reduce((rest, { width }) => rest - width - GAP_WIDTH, room);
  while (roomForLast() < Math.min(columns.at(-1)!.width, LAST_WIDTH_MIN)) {
    const rank = Math.max(...columns.map(({ column }) => column.rank ?? 0));
    if (rank === 0) break;
    columns = columns.filter(({ column }) => column.rank !== rank);
  }
  const kept = columns.map(({ column }) => column);
  const last = kept.pop()!;
  // `table` cannot draw a column of width 0.
  if (roomForLast() < 1) return kept;
  return [...kept, { ...last, cells: last.cells.map((cell) => cutText(cell, roomForLast())) }];
}

function widthOf({ cells }: FilledColumn): number {
  return cells.reduce((widest, cell) => Math.max(widest, stringWidth(cell)), 0);
}

function paintCell(sheet: Sheet, color: Color | undefined, text: string): string {
  return color === undefined || text === '' ? text : sheet.paint(color, text);
}

/**
 * Truncates a text to `columns` terminal columns, with an ellipsis if anything is cut. The
 * `truncate` option of `table` counts characters instead, so wide ones would overflow.
 */
export function cutText(text: string, columns: number): string {
  if (stringWidth(text) <= columns) return text;
  let kept = '';
  let width = 0;
  for (const character of text) {
    width += stringWidth(character);
    if (width > columns - 1) break;
    kept += character;
  }
  return columns > 0 ? `${kept}…` : '';
}
