/** Cleans up after ^C and similar signals, also while a cluster is still starting. */
import { constants } from 'node:os';

export interface CleanUp {
  /** Whether a signal has come; if so, start nothing new. */
  isUnderWay(): boolean;
  /**
   * Cleans up at the regular end. If a signal came first, this does not return, and the program
   * ends with that signal's status.
   */
  finish(): Promise<void>;
}

/** Runs `cleanUp` before one of these signals ends the program. */
export function cleanUpOnSignal(cleanUp: () => Promise<void>): CleanUp {
  const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
  let ending: Promise<void> | undefined;

  // A second ^C must not interrupt the clean-up that the first one started.
  const listener = (signal: (typeof signals)[number]): void => {
    ending ??= cleanUp().finally(() => process.exit(128 + constants.signals[signal]));
  };
  for (const signal of signals) process.on(signal, listener);

  return {
    isUnderWay: () => ending !== undefined,
    async finish() {
      await (ending ??= cleanUp());
      for (const signal of signals) process.off(signal, listener);
    },
  };
}
