/** Formats tables for the terminal. */
import stringWidth from 'fast-string-width';
import { cleanText } from './clean-text.ts';

/** A table column: its heading, and how to render a row's cell. */
export interface TextColumn<Row> {
  readonly title: string;
  /** Whether the cells are numbers, which are right-aligned. Text is left-aligned. */
  readonly isNumber?: boolean;
  readonly text: (row: Row) => string;
  readonly color?: (row: Row) => Color | undefined;
  /**
   * The order in which columns are dropped if the table is too wide, highest first. A column
   * without a `dropPriority` is never dropped.
   */
  readonly dropPriority?: number;
  /**
   * The minimum width of the last column. Other columns are dropped before it is truncated further.
   */
  readonly widthMin?: number;
}

/** A color or text style that a cell can have. */
export type Color = 'red' | 'yellow' | 'green' | 'cyan' | 'dim' | 'bold';

/** The terminal or file that a table is written to. */
export interface OutputTarget {
  /** The width in terminal columns, or Infinity for no limit. */
  readonly columns: number;
  readonly paint: (color: Color, text: string) => string;
}

/** The output target for a file or pipe: unlimited width and no color. */
export const plainOutput: OutputTarget = { columns: Infinity, paint: (_, text) => text };

/**
 * Returns a header line and one line per row, or no lines if there are no rows. To fit the output's
 * width, it drops columns that have a `dropPriority`, and truncates the last remaining column.
 * Control characters in cells become `?`.
 */
export function formatTable<Row>(
  columns: readonly TextColumn<Row>[],
  rows: readonly Row[],
  output: OutputTarget = plainOutput,
): string[] {
  if (rows.length === 0) return [];
  const all = columns.map((column) => ({
    ...column,
    cells: [column.title, ...rows.map((row) => cleanText(column.text(row), Infinity))],
  }));
  const visible = output.columns === Infinity ? all : fitColumns(all, output.columns);
  const padded = visible.map((column) => {
    const width = widthOf(column);
    return column.cells.map((cell, at) => {
      const padding = ' '.repeat(width - stringWidth(cell));
      const text = at === 0 ? cell : paintCell(output, column.color?.(rows[at - 1]!), cell);
      return column.isNumber ? padding + text : text + padding;
    });
  });
  const formatLine = (at: number): string =>
    padded
      .map((cells) => cells[at])
      .join(' '.repeat(GAP_WIDTH))
      .trimEnd();
  return [output.paint('dim', formatLine(0)), ...rows.map((_, at) => formatLine(at + 1))];
}

const GAP_WIDTH = 2;
/** The default minimum width of the last column. A narrower one would be useless. */
const LAST_COLUMN_WIDTH_MIN = 8;

interface FilledColumn {
  readonly dropPriority?: number;
  readonly widthMin?: number;
  readonly cells: readonly string[];
}

function fitColumns<Column extends FilledColumn>(
  all: readonly Column[],
  maxWidth: number,
): Column[] {
  let columns = all.map((column) => ({ column, width: widthOf(column) }));
  const widthLeftForLastColumn = (): number =>
    columns.slice(0, -1).reduce((rest, { width }) => rest - width - GAP_WIDTH, maxWidth);
  const { widthMin = LAST_COLUMN_WIDTH_MIN } = all.at(-1)!;
  while (widthLeftForLastColumn() < Math.min(columns.at(-1)!.width, widthMin)) {
    const highestPriority = Math.max(...columns.map(({ column }) => column.dropPriority ?? 0));
    if (highestPriority === 0) break;
    columns = columns.filter(({ column }) => column.dropPriority !== highestPriority);
  }

  const leading = columns.map(({ column }) => column);
  const last = leading.pop()!;
  if (widthLeftForLastColumn() < 1) return leading;
  return [
    ...leading,
    { ...last, cells: last.cells.map((cell) => truncateText(cell, widthLeftForLastColumn())) },
  ];
}

function widthOf({ cells }: FilledColumn): number {
  return cells.reduce((widest, cell) => Math.max(widest, stringWidth(cell)), 0);
}

function paintCell(output: OutputTarget, color: Color | undefined, text: string): string {
  return color === undefined || text === '' ? text : output.paint(color, text);
}

/** Truncates a text to `columns` terminal columns, with an ellipsis if anything is cut. */
export function truncateText(text: string, columns: number): string {
  if (stringWidth(text) <= columns) return text;
  // Creating a segmenter takes longer than the rest of a table.
  const characters = /^[ -~]*$/.test(text) ? text : segment(text);
  let prefix = '';
  let width = 0;
  for (const character of characters) {
    width += stringWidth(character);
    if (width > columns - 1) break;
    prefix += character;
  }
  return columns > 0 ? `${prefix}…` : '';
}

function segment(text: string): Iterable<string> {
  return Array.from(new Intl.Segmenter().segment(text), (each) => each.segment);
}
