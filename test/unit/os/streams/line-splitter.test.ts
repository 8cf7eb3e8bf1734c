/** Tests the splitting of byte streams into lines, and the line length limit. */
import { PassThrough, Readable } from 'node:stream';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { createLineSplitter, readLines } from '../../../../src/os/streams/line-splitter.ts';

test('lines are reassembled regardless of chunk size', async () => {
  const line = fc.string({ unit: 'binary' }).map((text) => text.replaceAll('\n', ' '));
  const property = fc.property(fc.array(line), fc.integer({ min: 1, max: 9 }), (lines, size) => {
    const bytes = Buffer.from(lines.map((text) => `${text}\n`).join(''));
    const splitter = createLineSplitter(10_000);
    const found: string[] = [];
    for (let offset = 0; offset < bytes.length; offset += size) {
      found.push(...splitter.push(bytes.subarray(offset, offset + size)));
    }
    expect(found).toEqual(lines.map((text) => Buffer.from(text).toString()));
    expect(splitter.error).toBeUndefined();
  });
  await fc.assert(property);
});

test('a line of the maximum length is accepted, and a longer one is a permanent error', () => {
  const splitter = createLineSplitter(4);
  expect(splitter.push(Buffer.from('1234\n12'))).toEqual(['1234']);
  expect(splitter.push(Buffer.from('345\n'))).toEqual([]);
  expect(splitter.error).toBe('a line of more than 4 bytes');
  expect(splitter.push(Buffer.from('1\n'))).toEqual([]);
});

test('an overlong line is rejected before its newline arrives', () => {
  const splitter = createLineSplitter(4);
  splitter.push(Buffer.from('12345'));
  expect(splitter.error).toBeDefined();
});

test('a stream is split only at newlines, and its unfinished line is omitted', async () => {
  const input = Readable.from([Buffer.from('a\u2028b\u2029c\rd\n\ne'), Buffer.from('f\ng')]);
  expect(await readLines(input).toArray()).toEqual(['a\u2028b\u2029c\rd', '', 'ef']);
});

test('the error of a stream reaches the reader of its lines', async () => {
  const input = new PassThrough();
  const lines = readLines(input).toArray();
  input.destroy(new Error('reset'));
  await expect(lines).rejects.toThrow('reset');
});
