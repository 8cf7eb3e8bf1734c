/** What the commands of dshctl share: exit statuses, and the remote shell. */
import { splitWords } from '../core/text/shell-command.ts';

export const exitStatuses = {
  done: 0,
  /** The answer is no, or the request failed; stderr says why. */
  failed: 1,
  misuse: 2,
  /** No daemon answers on this machine. */
  noDaemon: 3,
} as const;

export type ExitStatus = (typeof exitStatuses)[keyof typeof exitStatuses];

/** An Error of one line that ends dshctl with `status`. Any other Error ends it with `failed`. */
export function failure(message: string, status: ExitStatus): Error & { status: ExitStatus } {
  return Object.assign(new Error(message), { status });
}

/** Ends dshctl with the status of a child process that has already printed the reason. */
export class ReportedFailure extends Error {
  readonly status: number;

  constructor(status: number) {
    super(`a child process exited with status ${status}`);
    this.status = status;
  }
}

/** How to reach other nodes. */
export interface RemoteShell {
  /** The program with its own options. */
  readonly words: readonly string[];
  /** The time limit for each node. */
  readonly deadlineMs: number;
}

/** The values of `--rsh` and `--timeout`. */
export interface ShellOptions {
  readonly rsh?: string;
  /** In milliseconds. */
  readonly timeout: number;
}

export function readShell({ rsh, timeout }: ShellOptions): RemoteShell {
  return { words: splitShellCommand(rsh), deadlineMs: timeout };
}

/** Splits the remote shell command into arguments. Throws a usage error if its quoting is invalid. */
export function splitShellCommand(command = process.env['DSH_RSH'] || 'ssh'): readonly string[] {
  const words = splitWords(command);
  if (words.ok) return words.value;
  throw failure(`invalid remote shell '${command}': ${words.reason}`, exitStatuses.misuse);
}
