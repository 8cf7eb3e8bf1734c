/** The exit statuses of dshctl, and the errors that carry them. */

/** The exit statuses that all commands share. */
export const dshctlStatuses = {
  success: 0,
  /** The request failed or a check found a problem. */
  failure: 1,
  usage: 2,
  /** No daemon is running on the local node. */
  noDaemon: 3,
} as const;

/** One of the values of `exitStatuses`. */
export type ExitStatus = (typeof dshctlStatuses)[keyof typeof dshctlStatuses];

/**
 * Returns an error that makes dshctl print the one-line `message` and exit with `status`. After any
 * other error, dshctl exits with status 1.
 */
export function exitError(message: string, status: ExitStatus): Error & { status: ExitStatus } {
  return Object.assign(new Error(message), { status });
}

/**
 * Signals that a child process has failed and has already printed the reason. dshctl exits with the
 * child's status and prints nothing more.
 */
export class ReportedFailure extends Error {
  readonly status: number;

  constructor(status: number) {
    super(`a child process exited with status ${status}`);
    this.status = status;
  }
}
