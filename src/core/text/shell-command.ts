/** Shell quoting and argument splitting. */
import type { Result } from '../result.ts';

/**
 * Splits a command line at whitespace, honoring single and double quotes. Backslashes and
 * expansions are not interpreted. Fails on an unclosed quote or an empty command.
 */
export function splitArguments(text: string): Result<readonly string[]> {
  const argv: string[] = [];
  let argument: string | undefined;
  let quote = '';
  for (const character of text) {
    if (quote !== '') {
      if (character === quote) quote = '';
      else argument += character;
    } else if (character === "'" || character === '"') {
      quote = character;
      argument ??= '';
    } else if (/[ \t\n\v\f\r]/.test(character)) {
      if (argument !== undefined) argv.push(argument);
      argument = undefined;
    } else {
      argument = (argument ?? '') + character;
    }
  }
  if (quote !== '') return { ok: false, reason: `the quote ${quote} is not closed` };
  if (argument !== undefined) argv.push(argument);
  if (argv.length === 0) return { ok: false, reason: 'expected a command such as ssh' };
  return { ok: true, value: argv };
}

/**
 * Quotes an argument for any POSIX shell. The argument may also be a byte string, in which each
 * character stands for one raw byte.
 */
export function quoteForShell(argument: string): string {
  return `'${argument.replaceAll("'", String.raw`'\''`)}'`;
}
