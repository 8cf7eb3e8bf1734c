/**
 * Reads the environment of an interactive login on a node. ssh runs a command without the profile,
 * and most .bashrc files return early unless the shell is interactive, before conda's setup.
 */
import { isSessionVariable } from '../core/session-variables.ts';

/** What a login on a node has, apart from session variables and dsh's own. */
export interface LoginEnvironment {
  /**
   * The variables as `NAME=value`, with one character for each byte. Absent if no login has
   * reported any.
   */
  readonly variables: readonly string[] | undefined;
  /** A notice for the user, if the variables are not those of an interactive login. */
  readonly problem: string | undefined;
}

/**
 * Runs a program on the node without stdin or a controlling terminal, and returns its stdout, with
 * one character for each byte.
 */
export type NodeQuery = (argv: readonly string[]) => Promise<string>;

/** The time limit for each of the two attempts. */
const TIMEOUT_SECONDS = 10;
const END_MARKER = 'DSH_LOGIN_END=1';

/**
 * The script that prints a login shell's environment. It takes the time limit and the shell's
 * options. The profile's own output is discarded, so the shell reports through /proc, on a pipe
 * that nothing which it starts can hold open. The three variables tell a profile that it already
 * runs in tmux or screen. csh accepts no other option with -l, and Nushell has its own redirections.
 */
const SCRIPT = `limit=$1; shift
report="/usr/bin/env -0 ${END_MARKER} >>/proc/$$/fd/1"
export TMUX=dsh STY=dsh TERM=screen
cd
case $SHELL in */nu) report="/usr/bin/env -0 ${END_MARKER} o>> /proc/$$/fd/1" ;; esac
case $SHELL in
  *csh) echo "$report" | timeout -s KILL "$limit" "$SHELL" -l >/dev/null 2>&1 ;;
  *) (timeout -s KILL "$limit" "\${SHELL:-sh}" "$@" -c "$report" >/dev/null 2>&1) ;;
esac
exit 0`;

/** Matches the variables that describe dsh, or the shell that has reported them. */
const PRIVATE_VARIABLE = /^(?:DSH_\w*|STY|TERM|PWD|OLDPWD|SHLVL|_)=/;

/**
 * Starts the user's shell on a node. If the interactive one hangs or exits, a non-interactive login
 * is the next best. Rejects only if `query` does.
 *
 * @param node Names the node in the notice.
 */
export async function readLoginEnvironment(
  node: string,
  query: NodeQuery,
): Promise<LoginEnvironment> {
  const interactive = await readVariables(query, ['-l', '-i']);
  if (interactive) return { variables: interactive, problem: undefined };

  const variables = await readVariables(query, ['-l']);
  const substitute = variables ? 'a non-interactive login' : 'a plain ssh command';
  const problem = `cannot read the login environment on ${node}, because the shell's startup files exit, exec another program or take more than ${TIMEOUT_SECONDS} s; using that of ${substitute} (guard such lines with [ -t 0 ])`;
  return { variables, problem };
}

async function readVariables(
  query: NodeQuery,
  options: readonly string[],
): Promise<string[] | undefined> {
  // The pipeline is there because /proc cannot reopen a socket, which stdout may be.
  const piped = ['/bin/sh', '-c', '/bin/sh -c "$@" | cat', 'sh'];
  const output = await query([...piped, SCRIPT, 'sh', String(TIMEOUT_SECONDS), ...options]);
  const entries = output.split('\0').slice(0, -1);
  if (!entries.includes(END_MARKER)) return undefined;
  return entries.filter((entry) => !PRIVATE_VARIABLE.test(entry) && !isSessionVariable(entry));
}
