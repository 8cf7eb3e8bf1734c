/** Tests the splitting of byte streams into lines, and the line length limit. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { createLineSplitter } from '../../../../src/os/streams/line-splitter.ts';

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
