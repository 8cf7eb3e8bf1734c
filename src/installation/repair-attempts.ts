/** Stores the latest attempt to repair each node in a file, because the agent may exit between commands. */
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { type RepairAttempt, repairAttemptSchema } from '../core/cluster/repair-schedule.ts';
import { orUndefined } from '../core/result.ts';
import { findPrivateDirectory, privatePaths, verifyPrivateDirectory } from './private-directory.ts';
import { readCache, readText } from '../os/read-files.ts';

/** Records a new attempt, during which the previous problem stays visible. Throws on failure. */
export function beginAttempt(
  destination: string,
  start: Pick<RepairAttempt, 'startedMs' | 'credentials'>,
): void {
  verifyPrivateDirectory(privatePaths.temporary(), { create: true });
  mkdirSync(getAttemptPath(''), { recursive: true });
  writeAttempt(destination, { rejections: 0, ...readAttempt(destination), ...start });
}

/** Changes the record of the latest attempt, if there is one. */
export function updateAttempt(destination: string, changes: Partial<RepairAttempt>): void {
  const attempt = readAttempt(destination);
  if (attempt) writeAttempt(destination, { ...attempt, ...changes });
}

/** Forgets a finished attempt and its backoff. Call it after any successful login. Never throws. */
export function clearAttempt(destination: string): void {
  const attempt = readAttempt(destination);
  if (attempt && !isAttemptRunning(attempt)) orUndefined(() => rmSync(getAttemptPath(destination)));
}

/** Returns the latest attempt to repair the node at an ssh destination. */
export function readAttempt(destination: string): RepairAttempt | undefined {
  const path = getAttemptPath(destination);
  if (!existsSync(path) || !findPrivateDirectory(privatePaths.temporary())) return undefined;
  return readCache(repairAttemptSchema, path);
}

/** Returns whether the process of an attempt still exists. */
export function isAttemptRunning(attempt: RepairAttempt | undefined): boolean {
  if (!attempt?.pid) return false;
  const commandLine = readText(`/proc/${attempt.pid}/cmdline`) ?? '';
  return commandLine.includes('__repair');
}

function writeAttempt(destination: string, attempt: RepairAttempt): void {
  writeFileSync(getAttemptPath(destination), JSON.stringify(attempt));
}

function getAttemptPath(destination: string): string {
  return `${privatePaths.temporary()}/repairs/${encodeURIComponent(destination)}`;
}
