/** Appends the unexpected errors of either end of a handover to the log of its node's job service. */
import { appendFileSync } from 'node:fs';
import { jobFiles } from '../clients/jobs/job-service-startup.ts';
import { orUndefined } from '../core/result.ts';
import {
  isInRemoteCommand,
  privatePaths,
  verifyPrivateDirectory,
} from '../installation/private-directory.ts';
import { findBug, formatStack } from '../os/system-error.ts';

/** Logs an error if it indicates a bug. Use it where any error becomes a message. */
export function logIfHandoverBug(error: unknown): void {
  if (findBug(error)) logHandoverError(error);
}

/** Logs an error with its stack. Never throws. */
export function logHandoverError(error: unknown): void {
  if (isInRemoteCommand()) return;
  orUndefined(() => {
    verifyPrivateDirectory(privatePaths.persistent(), { create: true });
    const directory = verifyPrivateDirectory(privatePaths.jobs(), { create: true });
    const entry = `${new Date().toISOString()} handover: ${formatStack(error)}\n`;
    appendFileSync(`${directory}/${jobFiles.log}`, entry, { mode: 0o600 });
  });
}
