/** Implements the --format and --Format options of squeue and sinfo. */
import type { ParsedOptions } from './options.ts';

/**
 * An output field: its letter for --format, its name for --Format, its column title, and its key in
 * a row.
 */
export type Field<Key> = readonly [letter: string, name: string, title: string, key: Key];

interface Column<Key> {
  readonly field: Field<Key>;
  /** Whether the value is right-aligned. In both syntaxes, a dot before the width requests this. */
  readonly isRightAligned: boolean;
  /** The column's width. If 0, the value is neither padded nor truncated. */
  readonly width: number;
  readonly suffix: string;
}

/** A column of --format: `%[.][WIDTH]LETTER[SUFFIX]`. */
const LETTER_COLUMN = /%(\.?)-?(\d*)(.?)([^%]*)/g;
/** A column of --Format: `NAME[:[.][WIDTH][SUFFIX]]`. */
const NAMED_COLUMN = /^([^:]*)(?::(\.?)(\d*)(.*))?/s;
const DEFAULT_NAMED_WIDTH = 20;

/**
 * Parses the requested format, and returns a function that formats a row. Called without a row,
 * that function returns the header line.
 *
 * @throws If a field is unknown.
 */
export function createRowFormatter<Key extends string>(
  options: ParsedOptions,
  defaultFormat: string,
  fields: readonly Field<Key>[],
): (row?: Readonly<Record<Key, string>>) => string {
  const format = options.get('format') ?? defaultFormat;
  const [prefix = ''] = format.split('%');
  const columns = options.has('Format')
    ? options.list('Format').map((specifier) => parseNamedColumn(specifier, fields))
    : parseLetterColumns(format, fields);
  return (row) => prefix + columns.map((column) => formatCell(column, row)).join('');
}

function parseNamedColumn<Key>(specifier: string, fields: readonly Field<Key>[]): Column<Key> {
  const [, name = '', dot, width = DEFAULT_NAMED_WIDTH, suffix = ''] =
    NAMED_COLUMN.exec(specifier)!;
  const field = findField(fields, 'name', name.toLowerCase());
  return { field, isRightAligned: dot === '.', width: Number(width), suffix };
}

function parseLetterColumns<Key>(format: string, fields: readonly Field<Key>[]): Column<Key>[] {
  return [...format.matchAll(LETTER_COLUMN)].map(([, dot, width, letter, suffix = '']) => {
    const field = findField(fields, 'letter', letter || '%');
    return { field, isRightAligned: dot === '.', width: Number(width), suffix };
  });
}

function findField<Key>(
  fields: readonly Field<Key>[],
  by: 'letter' | 'name',
  specifier: string,
): Field<Key> {
  const getSpecifier = ([letter, name]: Field<Key>): string => (by === 'letter' ? letter : name);
  const field = fields.find((each) => getSpecifier(each) === specifier);
  if (field) return field;
  const known = fields.map(getSpecifier).filter(Boolean);
  throw new Error(`unknown field ${specifier}; expected one of ${known.join(' ')}`);
}

function formatCell<Key extends string>(
  { field, isRightAligned, width, suffix }: Column<Key>,
  row?: Readonly<Record<Key, string>>,
): string {
  const [, , title, key] = field;
  const value = row?.[key] ?? title;
  const truncated = width > 0 ? value.slice(0, width) : value;
  return (isRightAligned ? truncated.padStart(width) : truncated.padEnd(width)) + suffix;
}
