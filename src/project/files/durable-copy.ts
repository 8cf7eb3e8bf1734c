/** Copies a file to another filesystem, to which it cannot be renamed. */
import { copyFileSync, fsyncSync, lstatSync, readlinkSync, symlinkSync } from 'node:fs';
import { dirname } from 'node:path';
import { setModificationTime } from '../../os/blocking-calls.ts';
import { openFile } from '../../os/open-file.ts';

/** Copies a file or a link with its mode and modification time, and flushes the copy. */
export function copyDurably(source: string, destination: string): void {
  const stats = lstatSync(source, { bigint: true });
  if (stats.isSymbolicLink()) {
    symlinkSync(readlinkSync(source), destination);
  } else {
    // On failure, this removes the partial copy.
    copyFileSync(source, destination);
    setModificationTime(destination, stats.mtimeNs);
    flush(destination);
  }
  flush(dirname(destination));
}

function flush(path: string): void {
  using file = openFile(path);
  fsyncSync(file.fd);
}
