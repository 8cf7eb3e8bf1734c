/** Appends the job service's unexpected errors to its log file. */
import { appendFileSync } from 'node:fs';
import { orUndefined } from '../core/result.ts';
import { jobFiles } from '../clients/jobs/job-service-startup.ts';
import { findBug, formatStack } from '../os/system-error.ts';

const LOGGED_ERRORS_MAX = 1000;

const loggedErrors = new Set<string>();

/** Runs a step, and logs its failure. It is left to the next tick to try the step again. */
export function runAndLogFailure(step: () => void): void {
  try {
    step();
  } catch (error) {
    logServiceError(error);
  }
}

/** Logs an error only once, because a lasting failure would otherwise grow the log with each tick. */
export function logServiceError(error: unknown): void {
  const text = formatStack(error);
  if (loggedErrors.has(text) || loggedErrors.size >= LOGGED_ERRORS_MAX) return;
  loggedErrors.add(text);
  orUndefined(() => appendFileSync(jobFiles.log, `${new Date().toISOString()} ${text}\n`));
}

/** Logs an error if it indicates a bug. Use it where any error becomes a message. */
export function logIfServiceBug(error: unknown): void {
  if (findBug(error)) logServiceError(error);
}
