/** Prints results to stdout, and dshctl's own messages to stderr, one line each. */
import { cleanText } from '../core/text/text-table.ts';
import { writeAll } from '../node/print.ts';
import { exitStatuses, ReportedFailure } from './command.ts';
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

/** `0.4s`, `12s`, `3m05s`, `2h07m`, `3d04h`. */
export function formatAge(seconds: number): string {
  if (seconds < 9.95) return `${Math.max(0, seconds).toFixed(1)}s`;
  const whole = Math.round(seconds);
  if (whole < 60) return `${whole}s`;
  if (whole < 3600) return `${Math.floor(whole / 60)}m${twoDigits(whole % 60)}s`;
  const minutes = Math.floor(whole / 60);
  if (minutes < 1440) return `${Math.floor(minutes / 60)}h${twoDigits(minutes % 60)}m`;
  return `${Math.floor(minutes / 1440)}d${twoDigits(Math.floor(minutes / 60) % 24)}h`;
}

/** The local time of day: `14:03:59`. */
export function formatClock(wallMs: number): string {
  return new Date(wallMs).toTimeString().slice(0, 8);
}

function twoDigits(count: number): string {
  return String(count).padStart(2, '0');
}
