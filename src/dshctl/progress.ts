/** Shows on a terminal what dshctl is waiting for. */
import { isatty } from 'node:tty';
import type { Ora } from 'ora';

let current: Ora | undefined;

/** Starts a spinner on stderr, which the caller must stop. Returns undefined unless stderr is a terminal. */
export async function startSpinner(text: string): Promise<Ora | undefined> {
  // Some terminals report a width of 0, from which ora would compute an infinite number of lines.
  if (!isatty(2) || process.env['TERM'] === 'dumb' || !process.stderr.columns) return undefined;
  const { default: ora } = await import('ora');
  current = ora({
    text,
    isEnabled: true,
    color: process.env['NO_COLOR'] ? false : 'cyan',
    // Discarding would put the terminal into raw mode and swallow typed-ahead commands.
    discardStdin: false,
    // A hidden cursor would stay hidden after Ctrl-Z.
    hideCursor: false,
  }).start();
  return current;
}

/** Erases the spinner, so that a message gets its own line. The next frame draws it again. */
export function clearSpinner(): void {
  if (current?.isSpinning) current.clear();
}
