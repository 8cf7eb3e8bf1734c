/** Bounds-checked reading and writing of big-endian fields, shared by all wire formats. */

/**
 * A cursor that never throws. Past the end of its input it returns zeros and records the failure,
 * so a decoder can read all its fields and then check `isExhausted` once.
 */
export interface ByteReader {
  u8(): number;
  u16(): number;
  u32(): number;
  /** Reads a 48-bit integer, which is enough for milliseconds since 1970 until the year 10889. */
  u48(): number;
  bytes(length: number): Uint8Array;
  /** Returns true if input remains and no read has failed. */
  hasMore(): boolean;
  /** Returns true if the whole input has been read and no read has failed. */
  isExhausted(): boolean;
}

/** Appends fields to a growing message. */
export interface ByteWriter {
  u8(value: number): void;
  u16(value: number): void;
  u32(value: number): void;
  u48(value: number): void;
  bytes(value: Uint8Array): void;
  /** Returns the bytes written so far. */
  finish(): Uint8Array;
}

/** Returns a reader positioned at the start of `input`. */
export function createReader(input: Uint8Array): ByteReader {
  let offset = 0;
  let failed = false;

  /** Returns the next `length` bytes, or none on failure. */
  function bytes(length: number): Uint8Array {
    if (length > input.byteLength - offset) failed = true;
    if (failed) return new Uint8Array(0);
    offset += length;
    return input.subarray(offset - length, offset);
  }

  return {
    u8: () => bytes(1)[0] ?? 0,
    u16: () => readU16(bytes(2), 0),
    u32: () => readU32(bytes(4), 0),
    u48: () => readU48(bytes(6), 0),
    bytes,
    hasMore: () => !failed && offset < input.byteLength,
    isExhausted: () => !failed && offset === input.byteLength,
  };
}

/** Returns an empty writer, for short messages. */
export function createWriter(): ByteWriter {
  const output: number[] = [];
  return {
    u8: (value) => output.push(value),
    u16: (value) => writeU16(output, output.length, value),
    u32: (value) => writeU32(output, output.length, value),
    u48: (value) => writeU48(output, output.length, value),
    bytes: (value) => output.push(...value),
    finish: () => new Uint8Array(output),
  };
}

// Direct access at an offset, for hot paths. Bytes past the end of `bytes` read as zeros.

/** Reads an unsigned big-endian 16-bit integer at offset `at`. */
export function readU16(bytes: Uint8Array, at: number): number {
  return (bytes[at]! << 8) | bytes[at + 1]!;
}

/** Reads an unsigned big-endian 32-bit integer at offset `at`. */
export function readU32(bytes: Uint8Array, at: number): number {
  return (
    ((bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!) >>> 0
  );
}

/** Reads an unsigned big-endian 48-bit integer at offset `at`. */
export function readU48(bytes: Uint8Array, at: number): number {
  return readU16(bytes, at) * 2 ** 32 + readU32(bytes, at + 2);
}

/** Writes an unsigned big-endian 16-bit integer at offset `at`. */
export function writeU16(bytes: Uint8Array | number[], at: number, value: number): void {
  bytes[at] = value >> 8;
  bytes[at + 1] = value;
}

/** Writes an unsigned big-endian 32-bit integer at offset `at`. */
export function writeU32(bytes: Uint8Array | number[], at: number, value: number): void {
  writeU16(bytes, at, value >>> 16);
  writeU16(bytes, at + 2, value & 0xffff);
}

/** Writes an unsigned big-endian 48-bit integer at offset `at`. */
export function writeU48(bytes: Uint8Array | number[], at: number, value: number): void {
  writeU16(bytes, at, Math.floor(value / 2 ** 32));
  writeU32(bytes, at + 2, value % 2 ** 32);
}
