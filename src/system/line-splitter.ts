/** Cuts a byte stream into lines of UTF-8 text, regardless of the sizes of the pieces. */
interface LineSplitter {
  /** Why the stream is unusable, if it is; `push` returns no more lines then. */
  readonly error: string | undefined;
  /** Takes the next piece and returns the lines that it completes, without their newlines. */
  push(piece: Uint8Array): string[];
}

const NEWLINE = 0x0a;

export function createLineSplitter(lineBytesMax: number): LineSplitter {
  let pending: Uint8Array[] = [];
  let pendingBytes = 0;
  const splitter = {
    error: undefined as string | undefined,
    push(piece: Uint8Array): string[] {
      const lines: string[] = [];
      for (let start = 0; start < piece.byteLength && splitter.error === undefined; ) {
        const newline = piece.indexOf(NEWLINE, start);
        const end = newline < 0 ? piece.byteLength : newline;
        pending.push(piece.subarray(start, end));
        pendingBytes += end - start;
        if (pendingBytes > lineBytesMax) {
          splitter.error = `a line of more than ${lineBytesMax} bytes`;
          pending = [];
        } else if (newline >= 0) {
          // Join the pieces before decoding, since a character may span two of them.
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
