/** Compares the contents of files that may be too large for memory. */
import { readSync } from 'node:fs';
import { openFile } from '../../os/open-file.ts';

const CHUNK_BYTES = 1 << 20;

/** Returns whether the file `whole` starts with all contents of `prefix`. Throws if one is unreadable. */
export function isPrefix(prefix: string, whole: string): boolean {
  const [expected, actual] = [Buffer.allocUnsafe(CHUNK_BYTES), Buffer.allocUnsafe(CHUNK_BYTES)];
  using prefixFile = openFile(prefix);
  using wholeFile = openFile(whole);
  for (;;) {
    const length = readSync(prefixFile.fd, expected);
    if (length === 0) return true;
    const actualLength = readSync(wholeFile.fd, actual, 0, length, null);
    if (!actual.subarray(0, actualLength).equals(expected.subarray(0, length))) return false;
  }
}
