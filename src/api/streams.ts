/** Connects a program's streams. execa is not used, because it hides truncated input and output. */
import type { ChildProcess } from 'node:child_process';
import { Readable, Writable } from 'node:stream';
import { finished } from 'node:stream/promises';
import type { StreamOptions } from './types.ts';

const DEFAULT_MAX_BUFFER_BYTES = 100_000_000;

/** What a program has written, unless it went to a stream. */
export interface BufferedOutput {
  readonly stdout: string;
  readonly stderr: string;
  /** The bytes from descriptor 3. */
  readonly report: Buffer;
}

/** Resolves to the buffered output once all output is delivered. Rejects if any stream fails. */
export async function connectStreams(
  child: ChildProcess,
  options: StreamOptions,
): Promise<BufferedOutput> {
  const { input, stdout, stderr, maxBuffer = DEFAULT_MAX_BUFFER_BYTES } = options;
  const targets = [stdout, stderr].filter(isStreamToEnd);
  const outputs = Promise.all([
    copyOutput(child.stdout, stdout, maxBuffer),
    copyOutput(child.stderr, stderr, maxBuffer),
    copyOutput(child.stdio[3] as Readable | undefined, undefined, Infinity),
  ]).finally(() => targets.forEach((to) => to.end()));
  const flushes = targets.map((to) => finished(to, { readable: false }));
  const delivered = Promise.all([outputs, ...flushes]);

  // The command need not read all of its input.
  if (input !== undefined) await Promise.race([delivered, copyInput(input, child.stdin!)]);
  const [[out, errors, report]] = await delivered;
  return { stdout: decode(out), stderr: decode(errors), report };
}

function isStreamToEnd(to: StreamOptions['stdout']): to is Writable {
  return typeof to === 'object' && to !== process.stdout && to !== process.stderr;
}

async function copyOutput(
  from: Readable | null | undefined,
  to: StreamOptions['stdout'],
  bytesMax: number,
) {
  const chunks: Buffer[] = [];
  let bytes = 0;
  function write(chunk: Buffer, _: unknown, done: (error?: Error | null) => void): void {
    if (typeof to === 'object') {
      to.write(chunk, done);
      return;
    }
    chunks.push(chunk);
    bytes += chunk.length;
    done(bytes > bytesMax ? new RangeError('the output exceeds maxBuffer; use a stream') : null);
  }

  if (from) await finished(from.pipe(new Writable({ write })));
  return Buffer.concat(chunks);
}

/**
 * Copies the input to the command's stdin. Leaves stdin open if the input fails, so that the
 * command cannot take a part for the whole.
 */
async function copyInput(input: NonNullable<StreamOptions['input']>, stdin: Writable) {
  const source =
    typeof input === 'string' || input instanceof Uint8Array ? Readable.from([input]) : input;
  source.pipe(stdin).on('error', () => {});
  await finished(source, { writable: false });
}

function decode(bytes: Buffer): string {
  return bytes.toString().replace(/\r?\n$/, '');
}
