/** Compares two versions of a .gitignore file. This file touches no filesystem. */

/**
 * The size of the largest ignore file whose rules certainly apply. Newer versions of git disregard
 * a very large file, and with it all its rules.
 */
export const IGNORE_FILE_BYTES_MAX = 1 << 20;

/**
 * Returns whether the new text certainly ignores all that the old one did, whatever other files say.
 * The last matching rule wins, so each old rule must remain, and each negation must be an old one that
 * the same rules still override.
 *
 * @param oldText Has one character per byte, like `newText`. A missing file is empty.
 */
export function keepsIgnoring(oldText: string, newText: string): boolean {
  const [oldRules, newRules] = [findLastPositions(oldText), findLastPositions(newText)];
  const patterns = [...oldRules.keys()].filter((rule) => !isNegation(rule));
  if (!patterns.every((rule) => newRules.has(rule))) return false;

  return [...newRules.keys()].filter(isNegation).every((negation) => {
    const [oldPosition, newPosition] = [oldRules.get(negation), newRules.get(negation)!];
    if (oldPosition === undefined) return false;
    const overriding = patterns.filter((rule) => oldRules.get(rule)! > oldPosition);
    return overriding.every((rule) => newRules.get(rule)! > newPosition);
  });
}

/** Returns the last line number of each rule. Like git, it skips a byte order mark, and accepts CRLF. */
function findLastPositions(text: string): Map<string, number> {
  const lines = `${text.replace(/^\xef\xbb\xbf/, '')}\n`.split(/\r?\n/);
  const rules = lines.filter((line) => line !== '' && !line.startsWith('#'));
  return new Map(rules.map((rule, position) => [rule, position]));
}

function isNegation(rule: string): boolean {
  return rule.startsWith('!');
}
