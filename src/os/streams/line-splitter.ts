/** Splits a byte stream into lines of UTF-8 text, regardless of chunk boundaries. */
import { type Readable, Transform } from 'node:stream';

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
 * Returns a stream of the lines that a trusted process sends, as strings without their newlines. It
 * omits an unfinished last line, and fails if `input` does.
 *
 * `node:readline` would also split at U+2028 and U+2029, which JSON does not escape.
 */
export function readLines(input: Readable): Readable {
  const splitter = createLineSplitter(Infinity);
  const lines = new Transform({
    readableObjectMode: true,
    transform(chunk: Buffer, _encoding, done) {
      for (const line of splitter.push(chunk)) this.push(line);
      done();
    },
  });
  return input.on('error', (error) => lines.destroy(error)).pipe(lines);
}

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
