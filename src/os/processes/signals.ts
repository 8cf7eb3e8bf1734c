/** Converts between signal names and numbers. */
import { constants } from 'node:os';

/**
 * Whether this process has kept running after SIGTERM, which may mean that its host is stopping.
 * The process sets it itself.
 */
export const shutdown = { isRequested: false };

/** Parses `USR1`, `SIGUSR1` or `10`, in any case. Returns undefined for an unknown signal. */
export function parseSignal(text: string): NodeJS.Signals | undefined {
  const wanted = text.toUpperCase();
  const entry = Object.entries(constants.signals).find(
    ([name, number]) => name === wanted || name === `SIG${wanted}` || String(number) === wanted,
  );
  return entry?.[0] as NodeJS.Signals | undefined;
}

/** Returns a signal's usual name, such as `SIGTERM`, or `signal 40` if it has none. */
export function signalName(number: number): string {
  return parseSignal(String(number)) ?? `signal ${number}`;
}
