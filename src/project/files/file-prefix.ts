/** Compares the contents of files that may be too large for memory. */
import { closeSync, openSync, readSync } from 'node:fs';

const CHUNK_BYTES = 1 << 20;

/** Returns whether the file `whole` starts with all contents of `prefix`. Throws if one is unreadable. */
export function isPrefix(prefix: string, whole: string): boolean {
  const [expected, actual] = [Buffer.allocUnsafe(CHUNK_BYTES), Buffer.allocUnsafe(CHUNK_BYTES)];
  const [prefixFile, wholeFile] = [openSync(prefix, 'r'), openSync(whole, 'r')];
  try {
    for (;;) {
      const length = readSync(prefixFile, expected);
      if (length === 0) return true;
      const actualLength = readSync(wholeFile, actual, 0, length, null);
      if (!actual.subarray(0, actualLength).equals(expected.subarray(0, length))) return false;
    }
  } finally {
    closeSync(prefixFile);
    closeSync(wholeFile);
  }
}
