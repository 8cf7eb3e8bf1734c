/** Writes lines in batches, because each write costs a system call and wakes the reader up. */
import type { Writable } from 'node:stream';

interface LineWriter {
  /** Queues a line. All lines queued in one event loop callback are sent in a single write. */
  write(line: string): void;
  /** Sends the queued lines now. */
  flush(): void;
}

/** Creates a writer that appends a newline to each line. Errors are emitted by `output`. */
export function createLineWriter(output: Writable): LineWriter {
  let unsent = '';

  function flush(): void {
    if (unsent !== '') output.write(unsent);
    unsent = '';
  }

  return {
    write(line) {
      if (unsent === '') process.nextTick(flush);
      unsent += `${line}\n`;
    },
    flush,
  };
}
