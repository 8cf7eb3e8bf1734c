/**
 * The exit statuses of dshctl, and the errors that carry them. The modules that dshctl shares with
 * the handover throw these errors too.
 */

/** The exit statuses that all dshctl commands share. */
export const dshctlStatuses = {
  success: 0,
  /** The status if the request failed or a check found a problem. */
  failure: 1,
  usage: 2,
  /** The status if no daemon is running on the local node. */
  noDaemon: 3,
} as const;

/** One of the values of `dshctlStatuses`. */
export type ExitStatus = (typeof dshctlStatuses)[keyof typeof dshctlStatuses];

/**
 * Returns an error for which `reportError` prints the one-line `message` and returns `status`. For
 * an error without a status, it returns 1.
 */
export function exitError(
  message: string,
  status: ExitStatus,
  options?: ErrorOptions,
): Error & { status: ExitStatus } {
  return Object.assign(new Error(message, options), { status });
}

/**
 * The error for a child process that has failed and has already printed the reason. `reportError`
 * returns the child's status and prints nothing more.
 */
export class ReportedFailure extends Error {
  readonly status: number;

  constructor(status: number, options?: ErrorOptions) {
    super(`a child process exited with status ${status}`, options);
    this.status = status;
  }
}
