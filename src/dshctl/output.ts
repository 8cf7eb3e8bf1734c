/** Prints results to stdout, and dshctl's own messages to stderr, one line each. */
import { cleanText } from '../core/text/clean-text.ts';
import { writeAll } from '../system/print.ts';
import { exitStatuses, ReportedFailure } from './exit-status.ts';
import { clearSpinner } from './progress.ts';

export function print(text: string): void {
  writeAll(1, Buffer.from(text));
}

export function printLines(lines: readonly string[]): void {
  print(lines.map((line) => `${line}\n`).join(''));
}

/** Prints one JSON value on its own line. */
export function printJson(value: unknown): void {
  print(`${JSON.stringify(value)}\n`);
}

/** The message may quote what another machine has said, so it is cleaned for the terminal. */
export function say(message: string): void {
  clearSpinner();
  writeAll(2, Buffer.from(`dshctl: ${cleanText(message.trimEnd(), Infinity)}\n`));
}

/** Prints an error, unless that has been done, and returns the exit status for it. */
export function reportError(error: unknown): number {
  const { message, status = exitStatuses.failed } = error as Error & { status?: number };
  if (!(error instanceof ReportedFailure)) say(message);
  return status;
}

/** Returns false if nobody reads stdout any more. */
export function printBytes(bytes: Buffer): boolean {
  return writeAll(1, bytes);
}

/** The local time of day: `14:03:59`. */
export function formatClock(wallMs: number): string {
  return new Date(wallMs).toTimeString().slice(0, 8);
}
