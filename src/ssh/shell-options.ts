/** Selects the remote shell from `--rsh`, `$DSH_RSH` and `--timeout`. */
import { splitArguments } from '../core/text/shell-command.ts';
import type { LoginMethod } from './remote-shell.ts';
import { exitError, dshctlStatuses } from '../cli/exit-status.ts';

/** The ssh-compatible command that reaches other hosts. */
export interface RemoteShell {
  /** The program and its options. */
  readonly argv: readonly string[];
  /** Options of dsh's own for ssh, which suggested commands omit. */
  readonly sshOptions?: readonly string[];
  /** The time limit per host. */
  readonly timeoutMs: number;
  /** Returns the connection that all commands to a host share, if any (`shared-connections.ts`). */
  readonly connect?: (
    destination: string,
    method: LoginMethod,
  ) => Promise<SharedConnection> | undefined;
}

/** The remote shell that goes through a shared connection, or the result of the failed login. */
export type SharedConnection = Pick<RemoteShell, 'argv'> | CommandResult;

/** The output and exit status of a command. */
export interface CommandResult {
  readonly stdout: string;
  /**
   * The standard error, which holds the reason if the command was killed or could not be started.
   */
  readonly stderr: string;
  /** The exit status, or `null` if the command was killed or could not be started. */
  readonly status: number | null;
}

/** The values of `--rsh` and `--timeout`. */
export interface ShellOptions {
  readonly rsh?: string;
  /** The time limit per host, in milliseconds. */
  readonly timeout: number;
}

/** Returns the remote shell that `--rsh`, `$DSH_RSH` and `--timeout` select. */
export function resolveRemoteShell({ rsh, timeout }: ShellOptions): RemoteShell {
  return { argv: splitRemoteShellCommand(rsh), timeoutMs: timeout };
}

/**
 * Splits the remote shell command into arguments. The default command is `$DSH_RSH`, or else `ssh`.
 *
 * @throws A usage error if its quoting is invalid.
 */
export function splitRemoteShellCommand(
  command = process.env['DSH_RSH'] || 'ssh',
): readonly string[] {
  const parsed = splitArguments(command);
  if (parsed.ok) return parsed.value;
  throw exitError(`invalid remote shell '${command}': ${parsed.reason}`, dshctlStatuses.usage);
}
