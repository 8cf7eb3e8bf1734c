/** Prints at once, and leaves the modes of the descriptor alone, which process.stdout would change. */
import { writeSync } from 'node:fs';

export function printLine(descriptor: number, line: string): void {
  writeAll(descriptor, Buffer.from(`${line}\n`));
}

/** Returns false if nobody reads any more. */
export function writeAll(descriptor: number, bytes: Buffer): boolean {
  let done = 0;
  while (done < bytes.length) {
    try {
      done += writeSync(descriptor, bytes, done);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      // The reader has closed the pipe, as in `dshctl status | head`.
      if (code === 'EPIPE') return false;
      // Another process made this pipe non-blocking, and its reader is slow.
      if (code === 'EAGAIN') Atomics.wait(pause, 0, 0, RETRY_MS);
      else throw error;
    }
  }
  return true;
}

const RETRY_MS = 5;
const pause = new Int32Array(new SharedArrayBuffer(4));
