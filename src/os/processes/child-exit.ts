/** Tells how a long-running child process has ended. */
import type { ChildProcess } from 'node:child_process';
import type { Readable } from 'node:stream';
import { findSshReason } from '../../core/text/ssh-errors.ts';

/**
 * How long to wait for EOF on stderr after a process has exited. Another process may hold the pipe open.
 */
const STDERR_GRACE_MS = 200;
const TAIL_BYTES = 4096;

/**
 * Consumes a stream, and returns a function that gives its last nonblank line so far, for use in
 * error messages.
 */
export function trackLastLine(stream: Readable): () => string {
  let tail = Buffer.alloc(0);
  stream.on('data', (chunk: Buffer) => {
    tail = Buffer.concat([tail, chunk]).subarray(-TAIL_BYTES);
  });
  return () => lastLineOf(tail);
}

/** Returns the last nonblank line of a program's output, apart from ssh's notices, or an empty string. */
export function lastLineOf(bytes: Buffer): string {
  return findSshReason(bytes.subarray(-TAIL_BYTES).toString('utf8'));
}

/**
 * Resolves with a description of the exit, once the process has exited and its stderr has been
 * read.
 */
export function waitForExit(child: ChildProcess): Promise<string> {
  return new Promise((resolve) => {
    child.once('exit', (status, signal) => {
      const description =
        signal === null ? `exited with status ${status}` : `was killed by ${signal}`;
      const timer = setTimeout(resolve, STDERR_GRACE_MS, description);
      child.once('close', () => {
        clearTimeout(timer);
        resolve(description);
      });
    });
  });
}
