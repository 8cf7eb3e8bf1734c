/** The --format and --Format of squeue and sinfo. */
import type { Given } from './options.ts';

/** Its letter for --format, its name for --Format, its title, and its value in a row. */
export type Field<Key> = readonly [letter: string, name: string, title: string, key: Key];

/** Returns the line of a row; without one, the titles. Throws if a field is unknown. */
export function readFormat<Key extends string>(
  given: Given,
  usual: string,
  fields: readonly Field<Key>[],
): (row?: Readonly<Record<Key, string>>) => string {
  function find(word: string, by: 0 | 1): Field<Key> {
    const field = fields.find((each) => each[by] === word);
    if (field) return field;
    const known = fields.map((each) => each[by]).filter(Boolean);
    throw new Error(`there is no field ${word}; expected one of ${known.join(' ')}`);
  }
  const text = given.get('format') ?? usual;
  const columns = given.has('Format')
    ? given.list('Format').map((word) => {
        const [, name, dot, width = '20', after = ''] = /^([^:]*)(?::(\.?)(\d*)(.*))?/s.exec(word)!;
        return { field: find(name!.toLowerCase(), 1), dot, width, after };
      })
    : [...text.matchAll(/%(\.?)-?(\d*)(.?)([^%]*)/g)].map(([, dot, width, letter, after]) => {
        return { field: find(letter || '%', 0), dot, width, after };
      });
  return (row) =>
    columns.reduce((line, { field: [, , title, key], dot, width, after }) => {
      const value = (row?.[key] ?? title).slice(0, Number(width) || undefined);
      return line + (dot ? value.padStart(Number(width)) : value.padEnd(Number(width))) + after;
    }, text.split('%')[0]!);
}
