/**
 * Synchronous output functions. Unlike process.stdout, they never make the descriptor non-blocking.
 */
import { writeSync } from 'node:fs';

/** Writes `line` and a newline to a descriptor. Ignores a closed pipe. */
export function printLine(descriptor: number, line: string): void {
  writeAll(descriptor, Buffer.from(`${line}\n`));
}

/**
 * Writes all of `bytes`, blocking if necessary. Returns false if the reader has closed the pipe.
 */
export function writeAll(descriptor: number, bytes: Buffer): boolean {
  let written = 0;
  while (written < bytes.length) {
    try {
      written += writeSync(descriptor, bytes, written);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      // The reader has closed the pipe, as in `dshctl status | head`.
      if (code === 'EPIPE') return false;
      // Another process made this pipe non-blocking, and its reader is slow.
      if (code === 'EAGAIN') Atomics.wait(sleepCell, 0, 0, RETRY_MS);
      else throw error;
    }
  }
  return true;
}

const RETRY_MS = 5;
const sleepCell = new Int32Array(new SharedArrayBuffer(4));
