/** Signals as users name them. */
import { constants } from 'node:os';

/** `USR1`, `SIGUSR1` or `10`. */
export function parseSignal(text: string): NodeJS.Signals | undefined {
  const word = text.toUpperCase();
  return Object.entries(constants.signals).find(
    ([name, number]) => name === word || name === `SIG${word}` || String(number) === word,
  )?.[0] as NodeJS.Signals | undefined;
}
