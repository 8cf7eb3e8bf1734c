/** The exit statuses of dsh itself, and the reasons why a command can fail to start. */

/**
 * The exit statuses that dsh(1) documents.
 *
 * They follow env(1), nohup(1) and timeout(1), where 124 to 127 mean that the wrapper failed. dsh
 * adds 122 and 123. If the command is killed by signal S, dsh kills itself with the same signal
 * rather than returning 128+S.
 */
export const exitStatuses = {
  /**
   * The status if the nodes see different file versions. Either an input file did not match on the
   * remote node and the command did not start, or the command exited with 0 but its output did not
   * become visible on the local node. With `--sync`, some of its results are not in the project.
   */
  incoherent: 122,
  /** The status if the connection was lost after the command started, so its outcome is unknown. */
  lost: 123,
  timeout: 124,
  /**
   * The status if the command did not start, so a retry is safe. Also used for invalid dsh options.
   */
  notStarted: 125,
  notExecutable: 126,
  notFound: 127,
} as const;

/** The reasons why a command can fail to start, with their numbers on the wire. */
export const failureReasons = {
  'no-node': 1,
  'no-directory': 2,
  'not-found': 3,
  'not-executable': 4,
  'bad-request': 5,
  'spawn-failed': 6,
  /**
   * A mismatch between the versions of the command's files that the remote node and the client see.
   */
  incoherent: 7,
  /** A working directory that no other node can ever be given. */
  unforwardable: 8,
} as const;
/** Why a command did not start. */
export type FailureReason = keyof typeof failureReasons;
