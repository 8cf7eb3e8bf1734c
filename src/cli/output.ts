/** Prints the output of dshctl and the handover: results to stdout, and diagnostics to stderr. */
import { cleanText } from '../core/text/clean-text.ts';
import { writeAll } from '../os/streams/print.ts';
import { dshctlStatuses, ReportedFailure } from './exit-status.ts';
import { clearSpinner } from './progress.ts';

/** Writes text to stdout synchronously. */
export function print(text: string): void {
  writeAll(1, Buffer.from(text));
}

/** Writes each string to stdout, followed by a newline. */
export function printLines(lines: readonly string[]): void {
  print(lines.map((line) => `${line}\n`).join(''));
}

/** Prints one JSON value on its own line. */
export function printJson(value: unknown): void {
  print(`${JSON.stringify(value)}\n`);
}

/**
 * Prints `dshctl: MESSAGE` to stderr. The message is sanitized, because it may quote another host's
 * output.
 */
export function printDiagnostic(message: string): void {
  clearSpinner();
  writeAll(2, Buffer.from(`dshctl: ${cleanText(message.trimEnd(), Infinity)}\n`));
}

/** Prints an error unless it was already reported, and returns its exit status. */
export function reportError(error: unknown): number {
  const { message, status = dshctlStatuses.failure } = error as Error & { status?: number };
  if (!(error instanceof ReportedFailure)) printDiagnostic(message);
  return status;
}

/** Formats a timestamp as the local time of day, such as `14:03:59`. */
export function formatTimeOfDay(wallMs: number): string {
  return new Date(wallMs).toTimeString().slice(0, 8);
}
