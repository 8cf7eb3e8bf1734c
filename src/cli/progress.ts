/** Shows a progress spinner on the terminal during a slow operation. */
import { isatty } from 'node:tty';
import type { Ora } from 'ora';

let currentSpinner: Ora | undefined;

/**
 * Starts a spinner on stderr and returns it; call `stop` on it afterward. Returns undefined if
 * stderr is not a terminal.
 */
export async function startSpinner(text: string): Promise<Ora | undefined> {
  // Some terminals report a width of 0, from which ora would compute an infinite number of lines.
  if (!isatty(2) || process.env['TERM'] === 'dumb' || !process.stderr.columns) return undefined;
  const { default: ora } = await import('ora');
  currentSpinner = ora({
    text,
    isEnabled: true,
    color: process.env['NO_COLOR'] ? false : 'cyan',
    // Discarding stdin would put the terminal into raw mode and swallow typed-ahead commands.
    discardStdin: false,
    // A hidden cursor would stay hidden after Ctrl-Z.
    hideCursor: false,
  }).start();
  return currentSpinner;
}

/**
 * Erases the spinner, so that a message gets its own line. The spinner reappears at its next
 * animation step.
 */
export function clearSpinner(): void {
  if (currentSpinner?.isSpinning) currentSpinner.clear();
}
