/** Manages the pid file of dshd. */
import { rmSync, writeFileSync } from 'node:fs';
import { explainErrors } from './log.ts';

/**
 * The daemon's pid file. It is written when startup is complete. It is removed only after the ports
 * have been released, because restart scripts start the next daemon as soon as the file disappears.
 */
export interface PidFile {
  /** Writes the current PID, or throws if the file is not writable. */
  write(): void;
  close(): void;
}

/**
 * Returns a handle for the pid file, without writing the file yet. If `path` is undefined, the
 * handle does nothing.
 */
export function createPidFile(path: string | undefined): PidFile {
  let isWritten = false;
  return {
    write() {
      if (path === undefined) return;
      const write = () => writeFileSync(path, `${process.pid}\n`);
      explainErrors(`cannot write pid file ${path}`, write, 'choose another with --pid-file');
      isWritten = true;
    },
    close() {
      if (isWritten) rmSync(path!, { force: true });
    },
  };
}
