/**
 * Shell quoting and argument splitting, and the command lines that start dsh's programs on a remote
 * node.
 */
import type { Result } from '../result.ts';
import { PRIVATE_DIRECTORY_FUNCTION } from './private-directory-shell.ts';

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

/**
 * Returns the command line that starts the runner, `dshexec`, through a remote node's login shell.
 * Arguments can be appended to the command line.
 *
 * @param override A command line to use instead, unless it is undefined or empty.
 * @param ifMissing See `remoteProgramCommand`.
 */
export function dshexecCommand(override: string | undefined, ifMissing?: string): string {
  return override || remoteProgramCommand('dshexec', ifMissing);
}

/**
 * Returns the command line that finds and starts one of dsh's programs on a remote node.
 *
 * When ssh runs a command, the login shell reads few startup files, so programs in the user's own
 * installation are often missing from PATH. The command line therefore extends PATH. It does so in
 * sh, because the login shell may be csh or fish, which set environment variables differently.
 *
 * @param ifMissing Shell code without single quotes that exits if the program is not found.
 */
export function remoteProgramCommand(name: string, ifMissing = 'exit 127'): string {
  // The message also fits a node that has rebooted, because a reboot removes the programs that
  // `dshctl up` copied to /tmp.
  const message = `${name} is not installed on that node: run dshctl up NODE`;
  const check = `command -v ${name} >/dev/null || { echo "${message}" >&2; ${ifMissing}; }`;
  return `sh -c '${PATH_SETUP}; ${check}; exec ${name} "$@"' sh`;
}

/**
 * Shell code that appends ~/.local/bin to PATH, and prepends the private directory into which
 * `dshctl up` installs programs for this user.
 */
const PATH_SETUP = `${PRIVATE_DIRECTORY_FUNCTION}; PATH=$PATH:$HOME/.local/bin; find_private_directory temporary && PATH=$private/bin:$PATH; export PATH`;
