/** Runs remote programs whose stdout carries a protocol, which the output of login scripts would corrupt. */
import { quoteForShell } from '../core/text/shell-command.ts';
import { failureReason, type Host, prepareLogin } from './remote-command.ts';
import type { RemoteShell } from './shell-options.ts';

/** The way to one host, for `FILTER_SCRIPT`. */
export interface FilteredLogin {
  readonly host: Host;
  /** The environment in which to run that script. DSH_LOGIN holds the remote shell command. */
  readonly env: NodeJS.ProcessEnv;
}

/** Nushell prints the value of its own echo only at the end of a command line. */
const RUN = String.raw`ready="sh -c \"echo; echo dsh-ready\""; eval "$DSH_LOGIN \"\$ready; \$*\"" 3>&- 4>&-`;
const FILTER = 'while read -r line && [ "$line" != dsh-ready ]; do :; done; exec cat';

/**
 * A shell script that takes `HOST COMMAND...` like rsh, drops whatever is printed before the command
 * starts, and exits with the command's status. It ignores HOST, and has no single quotes, so that
 * rsync can parse it. Not every sh has `pipefail`, so the status leaves the pipeline on descriptor 4.
 */
export const FILTER_SCRIPT = `shift; exec 3>&1; status=$({ (${RUN}; echo $? >&4) | (${FILTER}) >&3; } 4>&1); exit \${status:-255}`;

/** The error for a host that ssh cannot reach, or that refuses the login. */
export class LoginError extends Error {}

/** Connects to a host, if the shell shares connections. Throws a one-line error if that fails. */
export async function openFilteredLogin(host: Host, shell: RemoteShell): Promise<FilteredLogin> {
  const login = host.isLocal ? { argv: ['sh', '-c'] } : await prepareLogin(host, shell);
  if ('status' in login) throw new LoginError(`${host.name}: ${failureReason(login)}`);
  return { host, env: { ...process.env, DSH_LOGIN: login.argv.map(quoteForShell).join(' ') } };
}
