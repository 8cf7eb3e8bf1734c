/** Runs remote programs whose stdout carries a protocol, which the output of login scripts would corrupt. */
import { quoteForShell } from '../core/text/shell-command.ts';
import { failureReason, type Host, prepareLogin } from './remote-command.ts';
import type { RemoteShell } from './shell-options.ts';

/** The way to one host, for the scripts of `buildFilterScript`. */
export interface FilteredLogin {
  readonly host: Host;
  /** The environment in which to run those scripts. DSH_LOGIN holds the remote shell command. */
  readonly env: NodeJS.ProcessEnv;
}

/** Connects to a host, if the shell shares connections. Throws a one-line error if that fails. */
export async function openFilteredLogin(host: Host, shell: RemoteShell): Promise<FilteredLogin> {
  const login = host.isLocal ? { argv: ['sh', '-c'] } : await prepareLogin(host, shell);
  if ('status' in login) throw new Error(`${host.name}: ${failureReason(login)}`);
  return { host, env: { ...process.env, DSH_LOGIN: login.argv.map(quoteForShell).join(' ') } };
}

/**
 * Returns a shell script that takes `HOST COMMAND...` like rsh, and drops whatever is printed before
 * the command starts. It ignores HOST, and adds no single quotes, so that rsync can parse it.
 *
 * @param onExit A local shell command that follows the remote one, with its exit status in `$?`.
 */
export function buildFilterScript(onExit = ''): string {
  const run = String.raw`eval "$DSH_LOGIN \"echo; echo dsh-ready; \$*\""`;
  const filter = 'while read -r line && [ "$line" != dsh-ready ]; do :; done; exec cat';
  return `shift; (${run}; ${onExit}) | (${filter})`;
}
