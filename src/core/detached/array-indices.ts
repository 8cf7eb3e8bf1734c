/** Parses and formats the indices of a job array, in Slurm's syntax. */

/** The most tasks in one job array. */
export const ARRAY_TASKS_MAX = 10_001;
/** Describes a valid array, for error messages. */
export const ARRAY_SYNTAX = `ascending ranges such as 0-99%8, with at most ${ARRAY_TASKS_MAX} indices`;

/** Matches `RANGES%LIMIT`. The limit is optional, and the ranges may be in brackets. */
const arrayPattern = /^\[?([^%\]]*)\]?(?:%(\d{1,9}))?$/;
/** Matches `FIRST`, `FIRST-LAST` and `FIRST-LAST:STEP`. */
const rangePattern = /^(\d{1,9})(?:-(\d{1,9})(?::([1-9]\d*))?)?$/;

/** Parses an array such as `0-99%8`, or returns undefined. A `concurrencyLimit` of 0 means none. */
export function parseArray(
  text: string,
): { readonly indices: readonly number[]; readonly concurrencyLimit: number } | undefined {
  const [, ranges = '', limit = '0'] = arrayPattern.exec(text) ?? [];
  const indices = parseIndices(ranges);
  return indices && { indices, concurrencyLimit: Number(limit) };
}

/**
 * Parses ranges such as `1,3,10-20:2` into sorted, unique indices. The text is invalid if it
 * expands to more than ARRAY_TASKS_MAX indices.
 */
export function parseIndices(text: string): readonly number[] | undefined {
  const indices = new Set<number>();
  for (const range of text.split(',')) {
    const [, first, last = first, step = '1'] = rangePattern.exec(range) ?? [];
    if (first === undefined || Number(last) < Number(first)) return undefined;
    for (let index = Number(first); index <= Number(last); index += Number(step)) {
      indices.add(index);
      if (indices.size > ARRAY_TASKS_MAX) return undefined;
    }
  }
  return [...indices].toSorted((a, b) => a - b);
}

/** Formats sorted indices as ranges such as `1,3-5`, without steps. */
export function formatIndices(indices: readonly number[]): string {
  const ranges: { first: number; last: number }[] = [];
  for (const index of indices) {
    const range = ranges.at(-1);
    if (range?.last === index - 1) range.last = index;
    else ranges.push({ first: index, last: index });
  }
  return ranges.map(({ first, last }) => (first === last ? first : `${first}-${last}`)).join(',');
}
