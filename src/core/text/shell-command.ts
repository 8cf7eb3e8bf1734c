/** Shell quoting and argument splitting. */
import type { Result } from '../result.ts';

/**
 * Splits a command line at whitespace, honoring single and double quotes. Backslashes and
 * expansions are not interpreted. Fails on an unclosed quote or an empty command.
 */
export function splitArguments(text: string): Result<readonly string[]> {
  const quoted = /'[^']*'|"[^"]*"/g;
  const [unclosed] = /['"]/.exec(text.replace(quoted, '')) ?? [];
  if (unclosed) return { ok: false, reason: `the quote ${unclosed} is not closed` };
  const words = text.match(/(?:'[^']*'|"[^"]*"|[^'" \t\n\v\f\r])+/g);
  if (!words) return { ok: false, reason: 'expected a command such as ssh' };
  const unquote = (word: string): string => word.replace(quoted, (part) => part.slice(1, -1));
  return { ok: true, value: words.map(unquote) };
}

/**
 * Quotes an argument for any POSIX shell. The argument may also be a byte string, in which each
 * character stands for one raw byte.
 */
export function quoteForShell(argument: string): string {
  return `'${argument.replaceAll("'", String.raw`'\''`)}'`;
}

/** Quotes an argument of a command that a person reads, unless a shell would take it literally. */
export function quoteIfNeeded(argument: string): string {
  return /^[\w./:@=-]+$/.test(argument) ? argument : quoteForShell(argument);
}

/** Returns a command that a message suggests, as a person would type it. */
export function formatSuggestion(argv: readonly string[]): string {
  return argv.map(quoteIfNeeded).join(' ');
}

/** Returns the options with which a suggested command uses the same remote shell. */
export function listShellOptions(remoteShell: readonly string[]): string[] {
  const shell = formatSuggestion(remoteShell);
  return shell === 'ssh' || shell === '' ? [] : ['-e', shell];
}

/** Returns `dshctl SUBCOMMAND ARGS`, for a subcommand that must log in the same way. */
export function suggestDshctl(
  subcommand: string,
  remoteShell: readonly string[],
  ...args: readonly string[]
): string {
  return formatSuggestion(['dshctl', subcommand, ...listShellOptions(remoteShell), ...args]);
}

/**
 * Returns a command that has sh run a script, whatever the login shell. Nushell cannot quote a single
 * quote, csh a newline or an exclamation mark, and fish reads backslashes.
 */
export function wrapForLoginShell(script: string): string {
  const escape = (character: string): string =>
    `\\0${character.codePointAt(0)!.toString(8).padStart(3, '0')}`;
  const encoded = script.replaceAll(/['!\\\n]/g, escape);
  return encoded === script
    ? `sh -c '${script}'`
    : `sh -c 'eval "$(printf %b "$1")"' sh '${encoded}'`;
}
