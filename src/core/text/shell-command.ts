/** Words as a shell reads them, and the command that starts a program of dsh on another node. */
import type { Result } from '../result.ts';
import { OPEN_OWN_FUNCTION } from './private-directory-shell.ts';

/** Splits at spaces, except in 'single' and "double" quotes, as a shell does. */
export function splitWords(text: string): Result<readonly string[]> {
  const words: string[] = [];
  let word: string | undefined;
  let quote = '';
  for (const character of text) {
    if (quote !== '') {
      if (character === quote) quote = '';
      else word += character;
    } else if (character === "'" || character === '"') {
      quote = character;
      word ??= '';
    } else if (/[ \t\n\v\f\r]/.test(character)) {
      if (word !== undefined) words.push(word);
      word = undefined;
    } else {
      word = (word ?? '') + character;
    }
  }
  if (quote !== '') return { ok: false, reason: `the quote ${quote} is not closed` };
  if (word !== undefined) words.push(word);
  if (words.length === 0) return { ok: false, reason: 'expected a command such as ssh' };
  return { ok: true, value: words };
}

/** Quotes a word for any POSIX shell; it may be a byte string. */
export function quoteForShell(word: string): string {
  return `'${word.replaceAll("'", String.raw`'\''`)}'`;
}

/**
 * The command that starts dshexec on a node: text for the login shell there, to which arguments are
 * added. `given` is $DSH_EXEC.
 *
 * A login shell that ssh starts for a command reads few start-up files. So programs that users
 * installed for themselves are often not in its PATH. The login shell may also be csh or fish,
 * which set variables differently, so the text runs sh.
 */
export function dshexecCommand(given: string | undefined): string {
  return given || ownProgramCommand('dshexec');
}

/** The same for another program of dsh. */
export function ownProgramCommand(name: string): string {
  // A reboot removes what dshctl up has copied to /tmp.
  const lack = `${name} is not installed there, or no longer: run dshctl up NODE`;
  const check = `command -v ${name} >/dev/null || { echo "${lack}" >&2; exit 127; }`;
  return `sh -c '${OWN_PROGRAMS}; ${check}; exec ${name} "$@"' sh`;
}

/** The programs that `dshctl up` has installed for this user take precedence. */
const OWN_PROGRAMS = `${OPEN_OWN_FUNCTION}; PATH=$PATH:$HOME/.local/bin; open_own temporary && PATH=$own/bin:$PATH; export PATH`;
