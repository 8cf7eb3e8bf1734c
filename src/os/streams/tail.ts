/** Reads the end of a stream whose length another machine decides. */
import type { Readable } from 'node:stream';

const TAIL_BYTES = 65_536;

/** Resolves with the last 64 KiB of a stream, as UTF-8, once it has ended. */
export async function readTail(stream: Readable): Promise<string> {
  let tail = Buffer.alloc(0);
  for await (const chunk of stream) tail = Buffer.concat([tail, chunk]).subarray(-TAIL_BYTES);
  return tail.toString();
}
