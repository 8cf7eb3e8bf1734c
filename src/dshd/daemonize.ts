/**
 * `dshd -b`: starts the daemon as a child in its own session. The parent ends when the child
 * reports that it is ready, or why it failed. So a script that starts dshd knows the result at
 * once.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { openSync, rmSync, writeFileSync } from 'node:fs';
import { Socket } from 'node:net';
import { replaceInheritedFiles } from '../system/inherited-descriptors.ts';
import { findNativeProgram } from '../system/native-programs.ts';
import { describeError } from './log.ts';

/** Set in the child: the file descriptor for its report. */
const REPORT_VARIABLE = 'DSHD_REPORT_FD';
const REPORT_FD = 3;
const READY = 'ready';

type StartReport =
  | { readonly ok: true; readonly pid: number }
  | { readonly ok: false; readonly reason: string };

/** Starts this program again with `words` in the background and waits for its report. */
export async function startInBackground(words: readonly string[]): Promise<StartReport> {
  const nowhere = openSync('/dev/null', 'r');
  const child = spawn(findNativeProgram('dsh-node'), [process.argv[1]!, ...words], {
    detached: true,
    env: { ...process.env, [REPORT_VARIABLE]: String(REPORT_FD) },
    stdio: ['ignore', 'ignore', 'ignore', 'pipe', ...replaceInheritedFiles(REPORT_FD + 1, nowhere)],
  });
  const failed = once(child, 'error').then(([error]) => String(error));
  const ended = new Promise<string>((resolve) => {
    child.once('exit', (status, signal) => resolve(describeEnd(status, signal)));
  });
  const report = await Promise.race([readAll(child.stdio[REPORT_FD] as Socket), failed]);
  if (report !== READY) return { ok: false, reason: report || (await ended) };
  child.unref();
  return { ok: true, pid: child.pid! };
}

/** For a child that could not say itself why it ended. */
function describeEnd(status: number | null, signal: NodeJS.Signals | null): string {
  return `dshd ended before it was ready, with ${signal ?? `status ${status}`}`;
}

/** In the child: returns a function that reports the result to the parent. In the foreground: undefined. */
export function openReport(): ((failure?: string) => void) | undefined {
  const descriptor = process.env[REPORT_VARIABLE];
  if (descriptor === undefined) return undefined;
  delete process.env[REPORT_VARIABLE];
  const socket = new Socket({ fd: Number(descriptor), readable: false, writable: true });
  socket.on('error', () => {});
  return (failure = READY) => socket.end(failure);
}

async function readAll(stream: Socket): Promise<string> {
  const pieces: Buffer[] = [];
  stream.on('data', (piece: Buffer) => pieces.push(piece));
  await once(stream, 'close');
  return Buffer.concat(pieces).toString('utf8');
}

/**
 * The pid file: written once everything is set up, and removed at the end, when the ports are free
 * again. Scripts that restart the daemon wait for that.
 */
export interface PidFile {
  /** Throws an Error of one line. */
  write(): void;
  close(): void;
}

/** @param path undefined: none is wanted. */
export function createPidFile(path: string | undefined): PidFile {
  let isWritten = false;
  return {
    write() {
      if (path === undefined) return;
      try {
        writeFileSync(path, `${process.pid}\n`);
      } catch (error) {
        throw new Error(
          `cannot write pid file ${path}: ${describeError(error)}: choose another with --pid-file`,
          { cause: error },
        );
      }
      isWritten = true;
    },
    close() {
      if (isWritten) rmSync(path!, { force: true });
    },
  };
}
