/** Finds "did you mean" suggestions for mistyped names. */

/** The shortest input that can match as a prefix. A shorter one would match too many names. */
const PREFIX_LENGTH_MIN = 3;
const EDITS_MAX = 3;

/**
 * Returns a name that starts with `input`, or else the closest name within a few typos of `input`.
 * Returns undefined if no name is close.
 */
export function findNearest(input: string, names: Iterable<string>): string | undefined {
  let maxEdits = Math.min(EDITS_MAX, Math.floor(input.length / 3));
  let nearest: string | undefined;
  for (const name of names) {
    if (input.length >= PREFIX_LENGTH_MIN && name.startsWith(input)) return name;
    const edits = editDistance(input, name, maxEdits);
    if (edits > maxEdits) continue;
    nearest = name;
    // From now on, only a closer name can win.
    maxEdits = edits - 1;
  }
  return nearest;
}

/**
 * Counts insertions, deletions, substitutions and transpositions (the restricted
 * Damerau-Levenshtein distance). Returns Infinity as soon as the count is certain to exceed
 * `maxEdits`.
 */
function editDistance(input: string, name: string, maxEdits: number): number {
  if (Math.abs(input.length - name.length) > maxEdits) return Infinity;
  let twoRowsBack: number[] = [];
  let previousRow = Array.from({ length: name.length + 1 }, (_, column) => column);
  for (let row = 1; row <= input.length; row += 1) {
    const currentRow = [row];
    for (let column = 1; column <= name.length; column += 1) {
      const letter = input[row - 1];
      const expected = name[column - 1];
      const isSwapped = letter === name[column - 2] && expected === input[row - 2];
      currentRow[column] = Math.min(
        previousRow[column]! + 1,
        currentRow[column - 1]! + 1,
        previousRow[column - 1]! + (letter === expected ? 0 : 1),
        isSwapped && row > 1 && column > 1 ? twoRowsBack[column - 2]! + 1 : Infinity,
      );
    }
    if (Math.min(...currentRow) > maxEdits) return Infinity;
    twoRowsBack = previousRow;
    previousRow = currentRow;
  }
  return previousRow[name.length]!;
}
