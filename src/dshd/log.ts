/** Writes the daemon's log, and formats the system errors that prevent it from starting. */
import { appendFileSync } from 'node:fs';
import { orUndefined } from '../core/result.ts';
import { describeReason } from '../os/system-error.ts';

/** Writes one line to the log. */
export type Log = (message: string) => void;

/**
 * Opens the log file, or logs to stderr if `path` is undefined. Writes are synchronous, so that the
 * last messages before an exit are not lost.
 *
 * @throws If the file is not writable.
 */
export function openLog(path: string | undefined): Log {
  if (path === undefined) return (message) => void process.stderr.write(`dshd: ${message}\n`);
  const create = () => appendFileSync(path, '');
  explainErrors(`cannot write log file ${path}`, create, 'choose another with --log');
  // A full disk must not stop the daemon, and there is nowhere else to report it.
  return (message) => {
    const line = `${new Date().toISOString()} dshd[${process.pid}]: ${message}\n`;
    orUndefined(() => appendFileSync(path, line));
  };
}

/** Returns the result of `action`. If that throws, so does this, with `PROBLEM: REASON: FIX`. */
export function explainErrors<T>(problem: string, action: () => T, fix?: string): T {
  try {
    return action();
  } catch (error) {
    const advice = fix ? `: ${fix}` : '';
    throw new Error(`${problem}: ${describeReason(error)}${advice}`, { cause: error });
  }
}

/** Returns an error that says why `target` cannot be bound, and suggests `option` as the fix. */
export function bindError(target: string, option: string, error: unknown): Error {
  const { code } = error as NodeJS.ErrnoException;
  const fixes: Record<string, string> = {
    EADDRINUSE: `another dshd or program uses it; stop that program, or choose another with ${option}`,
    EADDRNOTAVAIL: 'choose another with --listen',
  };
  const fix = fixes[code ?? ''] ?? `choose another with ${option}`;
  return new Error(`cannot use ${target}: ${describeReason(error)}: ${fix}`, { cause: error });
}
