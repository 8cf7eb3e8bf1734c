/**
 * The agent's log. Users attach it to bug reports, so a message must never contain a command's
 * arguments, its environment, its streams, or the ID of a transport. Decision 8 explains why no
 * logging library is used.
 */
import { closeSync, constants, fstatSync, openSync, renameSync, writeSync } from 'node:fs';
import { orUndefined } from '../core/result.ts';
import { cleanText } from '../core/text/clean-text.ts';
import { findBug, formatStack } from '../os/system-error.ts';

/** Writes one line at each level. Does nothing before `openAgentLog`, and never throws. */
export const log = {
  error: (message: string) => write('error', message),
  warn: (message: string) => write('warn', message),
  info: (message: string) => write('info', message),
  debug: (message: string) => write('debug', message),
};

/** Logs an error that nothing has anticipated, with its stack. */
export function logUnexpectedError(error: unknown): void {
  logStack(formatStack(error));
}

/** Logs an error's stack if it indicates a bug. Use it where any error becomes a message. */
export function logIfBug(error: unknown): void {
  if (findBug(error)) logUnexpectedError(error);
}

/** Logs each line of a formatted stack. */
export function logStack(stack: string): void {
  for (const line of stack.split('\n')) log.error(line);
}

const LEVELS = ['error', 'warn', 'info', 'debug'];
const FILE_BYTES_MAX = 1 << 20;
const MESSAGE_LENGTH_MAX = 2000;

let file: { readonly path: string; readonly levels: string[]; descriptor: number } | undefined;

/**
 * Starts appending to the file at `path`. At 1 MiB, the file replaces `path.1` and a new one begins.
 * If the file cannot be opened, the agent runs without a log.
 *
 * @param level The most detailed level to record.
 * @throws A one-line error if the level is unknown.
 */
export function openAgentLog(path: string, level: string): void {
  const levels = LEVELS.slice(0, LEVELS.indexOf(level) + 1);
  if (levels.length === 0) {
    throw new Error(`DSH_LOG_LEVEL is '${level}'; set it to one of ${LEVELS.join(', ')}`);
  }
  const descriptor = orUndefined(() => openFile(path));
  if (descriptor !== undefined) file = { path, levels, descriptor };
}

function openFile(path: string): number {
  const { O_WRONLY, O_APPEND, O_CREAT, O_NOFOLLOW, O_NONBLOCK } = constants;
  return openSync(path, O_WRONLY | O_APPEND | O_CREAT | O_NOFOLLOW | O_NONBLOCK, 0o600);
}

/**
 * Appends a line to the log. It writes synchronously, so that the last lines before a crash are
 * kept.
 */
function write(level: string, message: string): void {
  if (!file?.levels.includes(level)) return;
  // Some messages quote a remote node, which must not be able to forge a line.
  const text = cleanText(message, MESSAGE_LENGTH_MAX);
  const { path, descriptor } = file;
  try {
    if (fstatSync(descriptor).size >= FILE_BYTES_MAX) {
      // The user may have removed the file.
      orUndefined(() => renameSync(path, `${path}.1`));
      file.descriptor = openFile(path);
      closeSync(descriptor);
      if (fstatSync(file.descriptor).size >= FILE_BYTES_MAX) return;
    }
    writeSync(file.descriptor, `${new Date().toISOString()} ${level} ${text}\n`);
  } catch {
    // A full disk must not stop the agent, and there is nowhere else to report it.
  }
}
