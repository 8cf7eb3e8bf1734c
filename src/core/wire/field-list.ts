/**
 * The tag-length-value encoding of the payloads of START and REQUEST frames. Each field is:
 *
 *     tag     2 bytes, big endian
 *     length  4 bytes
 *     value
 *
 * A tag may repeat, and readers skip unknown tags. Numbers take 8 bytes. Strings are raw bytes,
 * because file names and arguments need not be UTF-8.
 */
import type { Result } from '../result.ts';

const FIELDS_MAX = 2_000_000;
/** The size of a field's tag and length. */
export const FIELD_HEADER_BYTES = 6;
const NUMBER_BYTES = 8;

const utf8Encoder = new TextEncoder();
const utf8Decoder = new TextDecoder();

/** A field to encode. It is omitted if its value is undefined. */
export type Field = readonly [tag: number, value: Uint8Array | string | number | undefined];

/**
 * Encodes fields in the given order. Strings become UTF-8, and numbers become unsigned 64-bit
 * integers.
 */
export function encodeFields(fields: readonly Field[]): Uint8Array {
  const present: (readonly [tag: number, value: Uint8Array | number, length: number])[] = [];
  let totalBytes = 0;
  for (const [tag, given] of fields) {
    if (given === undefined) continue;
    const value = typeof given === 'string' ? utf8Encoder.encode(given) : given;
    const length = typeof value === 'number' ? NUMBER_BYTES : value.byteLength;
    present.push([tag, value, length]);
    totalBytes += FIELD_HEADER_BYTES + length;
  }
  const list = new Uint8Array(totalBytes);
  const view = new DataView(list.buffer);
  let at = 0;
  for (const [tag, value, length] of present) {
    view.setUint16(at, tag);
    view.setUint32(at + 2, length);
    if (typeof value === 'number') view.setBigUint64(at + FIELD_HEADER_BYTES, BigInt(value));
    else list.set(value, at + FIELD_HEADER_BYTES);
    at += FIELD_HEADER_BYTES + length;
  }
  return list;
}

/** Looks up the values of a decoded field list by tag. */
export interface FieldReader {
  /** Returns all values with the tag, in order. */
  all(tag: number): readonly Uint8Array[];
  /** Returns all values with the tag, decoded as UTF-8. */
  texts(tag: number): readonly string[];
  /**
   * Returns the first value with the tag as a number, or undefined if that value is missing,
   * malformed or not a safe integer.
   */
  number(tag: number): number | undefined;
}

/**
 * Indexes a field list by tag, without copying the values. Fails if a field is truncated or there
 * are too many fields.
 */
export function readFields(bytes: Uint8Array): Result<FieldReader> {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const values = new Map<number, Uint8Array[]>();
  let count = 0;
  for (let at = 0; at < bytes.byteLength; count += 1) {
    if (count === FIELDS_MAX) return { ok: false, reason: `more than ${FIELDS_MAX} fields` };
    const start = at + FIELD_HEADER_BYTES;
    const end = start > bytes.byteLength ? Infinity : start + view.getUint32(at + 2);
    if (end > bytes.byteLength) {
      return { ok: false, reason: 'a field runs past the end of its frame' };
    }
    const tag = view.getUint16(at);
    const list = values.get(tag);
    if (list) list.push(bytes.subarray(start, end));
    else values.set(tag, [bytes.subarray(start, end)]);
    at = end;
  }
  return {
    ok: true,
    value: {
      all: (tag) => values.get(tag) ?? [],
      texts: (tag) => (values.get(tag) ?? []).map((value) => utf8Decoder.decode(value)),
      number(tag) {
        const value = values.get(tag)?.[0];
        if (value?.byteLength !== NUMBER_BYTES) return undefined;
        const number = Number(new DataView(value.buffer, value.byteOffset).getBigUint64(0));
        return Number.isSafeInteger(number) ? number : undefined;
      },
    },
  };
}
