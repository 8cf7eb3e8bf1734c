/** Bounds-checked reading and writing of big-endian fields, shared by all wire formats. */

/**
 * A cursor that never throws. Past the end of its input it returns zeros and records the failure,
 * so a decoder can read all its fields and then check `isExhausted` or `hasFailed` once.
 */
export interface ByteReader {
  u8(): number;
  u16(): number;
  u32(): number;
  /** Enough for milliseconds since 1970 until the year 10889. */
  u48(): number;
  bytes(length: number): Uint8Array;
  remaining(): number;
  hasFailed(): boolean;
  /** Returns true if the whole input has been read and no read has failed. */
  isExhausted(): boolean;
}

export interface ByteWriter {
  u8(value: number): void;
  u16(value: number): void;
  u32(value: number): void;
  u48(value: number): void;
  bytes(value: Uint8Array): void;
  /**
   * Returns the bytes written so far. They alias the writer's buffer, so copy them before writing
   * more.
   */
  finish(): Uint8Array;
}

/** Returns a reader positioned at the start of `input`. */
export function createReader(input: Uint8Array): ByteReader {
  const view = new DataView(input.buffer, input.byteOffset, input.byteLength);
  let offset = 0;
  let failed = false;

  /** Advances by `length` bytes. Returns the offset at which they start, or -1 on failure. */
  function consume(length: number): number {
    if (failed || length > input.byteLength - offset) {
      failed = true;
      return -1;
    }
    offset += length;
    return offset - length;
  }

  return {
    u8() {
      const at = consume(1);
      return at < 0 ? 0 : view.getUint8(at);
    },
    u16() {
      const at = consume(2);
      return at < 0 ? 0 : view.getUint16(at);
    },
    u32() {
      const at = consume(4);
      return at < 0 ? 0 : view.getUint32(at);
    },
    u48() {
      const at = consume(6);
      return at < 0 ? 0 : view.getUint16(at) * 2 ** 32 + view.getUint32(at + 2);
    },
    bytes(length) {
      const at = consume(length);
      return at < 0 ? new Uint8Array(0) : input.subarray(at, at + length);
    },
    remaining: () => input.byteLength - offset,
    hasFailed: () => failed,
    isExhausted: () => !failed && offset === input.byteLength,
  };
}

/** Returns a writer whose buffer grows as needed. */
export function createWriter(initialBytes = 256): ByteWriter {
  let buffer = new Uint8Array(initialBytes);
  let view = new DataView(buffer.buffer);
  let offset = 0;

  function reserve(length: number): number {
    if (offset + length > buffer.byteLength) {
      const larger = new Uint8Array(Math.max(buffer.byteLength * 2, offset + length));
      larger.set(buffer.subarray(0, offset));
      buffer = larger;
      view = new DataView(buffer.buffer);
    }
    offset += length;
    return offset - length;
  }

  // Each method reserves space first, because that may replace the buffer and the view.
  return {
    u8(value) {
      const at = reserve(1);
      view.setUint8(at, value);
    },
    u16(value) {
      const at = reserve(2);
      view.setUint16(at, value);
    },
    u32(value) {
      const at = reserve(4);
      view.setUint32(at, value);
    },
    u48(value) {
      const at = reserve(6);
      view.setUint16(at, Math.floor(value / 2 ** 32));
      view.setUint32(at + 2, value % 2 ** 32);
    },
    bytes(value) {
      const at = reserve(value.byteLength);
      buffer.set(value, at);
    },
    finish: () => buffer.subarray(0, offset),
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
export function writeU16(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >> 8;
  bytes[at + 1] = value;
}

/** Writes an unsigned big-endian 32-bit integer at offset `at`. */
export function writeU32(bytes: Uint8Array, at: number, value: number): void {
  writeU16(bytes, at, value >>> 16);
  writeU16(bytes, at + 2, value & 0xffff);
}

/** Writes an unsigned big-endian 48-bit integer at offset `at`. */
export function writeU48(bytes: Uint8Array, at: number, value: number): void {
  writeU16(bytes, at, Math.floor(value / 2 ** 32));
  writeU32(bytes, at + 2, value % 2 ** 32);
}
