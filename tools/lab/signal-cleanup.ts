/** Cleans up on SIGINT, SIGTERM and SIGHUP, even while a cluster is still starting. */
import { constants } from 'node:os';

/** A registered cleanup action, which runs at most once. */
export interface Cleanup {
  /** Returns whether cleanup has begun, in which case no new processes should be started. */
  isInProgress(): boolean;
  /** Leaves the signals to the caller, who must still call `finish`. */
  removeHandlers(): void;
  /**
   * Runs the cleanup action when the program finishes without a signal. If a signal has already
   * started the cleanup, the promise never resolves, and the process exits with 128 plus the signal
   * number.
   */
  finish(): Promise<void>;
}

/**
 * Installs signal handlers that run `cleanUp` and then exit with status 128 plus the signal number.
 */
export function cleanUpOnSignal(cleanUp: () => Promise<void>): Cleanup {
  const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
  let cleanupPromise: Promise<void> | undefined;

  // A second ^C must not interrupt the cleanup that the first one started.
  const listener = (signal: (typeof signals)[number]): void => {
    cleanupPromise ??= cleanUp().finally(() => process.exit(128 + constants.signals[signal]));
  };
  for (const signal of signals) process.on(signal, listener);
  const removeHandlers = (): void => {
    for (const signal of signals) process.off(signal, listener);
  };

  return {
    isInProgress: () => cleanupPromise !== undefined,
    removeHandlers,
    async finish() {
      cleanupPromise ??= cleanUp();
      await cleanupPromise;
      removeHandlers();
    },
  };
}
