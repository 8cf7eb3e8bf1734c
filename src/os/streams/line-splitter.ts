/** Splits a byte stream into lines of UTF-8 text, regardless of chunk boundaries. */

interface LineSplitter {
  /**
   * The error, once a line has exceeded the length limit. After that, `push` returns no more lines.
   */
  readonly error: string | undefined;
  /** Consumes the next chunk and returns the lines that it completes, without their newlines. */
  push(chunk: Uint8Array): string[];
}

const NEWLINE = 0x0a;

/**
 * Creates a splitter that accepts lines of up to `lineBytesMax` bytes, not counting the newline.
 */
export function createLineSplitter(lineBytesMax: number): LineSplitter {
  let pending: Uint8Array[] = [];
  let pendingBytes = 0;
  const splitter = {
    error: undefined as string | undefined,
    push(chunk: Uint8Array): string[] {
      const lines: string[] = [];
      let start = 0;
      while (start < chunk.byteLength && splitter.error === undefined) {
        const newline = chunk.indexOf(NEWLINE, start);
        const end = newline < 0 ? chunk.byteLength : newline;
        pending.push(chunk.subarray(start, end));
        pendingBytes += end - start;
        if (pendingBytes > lineBytesMax) {
          splitter.error = `a line of more than ${lineBytesMax} bytes`;
          pending = [];
        } else if (newline >= 0) {
          // Join the chunks before decoding, because a character may span two of them.
          lines.push(Buffer.concat(pending).toString('utf8'));
          pending = [];
          pendingBytes = 0;
        }
        start = end + 1;
      }
      return lines;
    },
  };
  return splitter;
}
