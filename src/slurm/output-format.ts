/** Implements the --format and --Format options of squeue and sinfo. */
import type { ParsedOptions } from './options.ts';

/**
 * An output field: its letter for --format, its name for --Format, its column title, and its key in
 * a row.
 */
export type Field<Key> = readonly [letter: string, name: string, title: string, key: Key];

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
  /** Finds a field by its letter (`tupleIndex` 0) or by its name (`tupleIndex` 1). */
  function findField(specifier: string, tupleIndex: 0 | 1): Field<Key> {
    const field = fields.find((each) => each[tupleIndex] === specifier);
    if (field) return field;
    const known = fields.map((each) => each[tupleIndex]).filter(Boolean);
    throw new Error(`unknown field ${specifier}; expected one of ${known.join(' ')}`);
  }
  // In both syntaxes, a dot before the width aligns the column to the right.
  const formatString = options.get('format') ?? defaultFormat;
  const columns = options.has('Format')
    ? options.list('Format').map((specifier) => {
        const [, name, dot, width = '20', suffix = ''] = /^([^:]*)(?::(\.?)(\d*)(.*))?/s.exec(
          specifier,
        )!;
        return { field: findField(name!.toLowerCase(), 1), dot, width, suffix };
      })
    : [...formatString.matchAll(/%(\.?)-?(\d*)(.?)([^%]*)/g)].map(
        ([, dot, width, letter, suffix]) => {
          return { field: findField(letter || '%', 0), dot, width, suffix };
        },
      );
  return (row) =>
    columns.reduce((line, { field: [, , title, key], dot, width, suffix }) => {
      const value = (row?.[key] ?? title).slice(0, Number(width) || undefined);
      return line + (dot ? value.padStart(Number(width)) : value.padEnd(Number(width))) + suffix;
    }, formatString.split('%')[0]!);
}
