/** Encodes the frames that `frame.ts` specifies, and splits a byte stream into them. */
import { type FailureReason, failureReasons } from '../outcome.ts';
import {
  type FinalFrame,
  finalFrameTypes,
  type Frame,
  FRAME_HEADER_BYTES,
  FRAME_PAYLOAD_BYTES_MAX,
  type FrameLayout,
  type FrameType,
  frameTypes,
  MESSAGE_BYTES_MAX,
  STREAM_MAX,
} from './frame.ts';

/** The layouts by frame type number. */
const layoutsByNumber = new Map(
  Object.entries<FrameLayout>(frameTypes).map(([type, { code, fields, restBytes }]) => [
    code,
    { type: type as FrameType, fields: Object.entries(fields), restBytes },
  ]),
);

const TYPE_OFFSET = 8;
const utf8Encoder = new TextEncoder();
const utf8Decoder = new TextDecoder();

/**
 * Encodes a frame with its header. Text fields are truncated to 4,096 bytes.
 *
 * @throws RangeError if the payload exceeds FRAME_PAYLOAD_BYTES_MAX.
 */
export function encodeFrame(job: number, frame: Frame): Uint8Array {
  const parts = encodeFrameParts(job, frame);
  return concatChunks(parts, parts[0].byteLength + parts[1].byteLength);
}

/** Like `encodeFrame`, but returns the frame in two parts, of which the second is not a copy. */
export function encodeFrameParts(job: number, frame: Frame): [Uint8Array, Uint8Array] {
  const values = frame as unknown as { readonly [field: string]: unknown };
  const integerBytes: number[] = [];
  let rest: Uint8Array = new Uint8Array(0);
  for (const [field, kind] of layoutsByNumber.get(frameTypes[frame.type].code)!.fields) {
    const value =
      field === 'reason' ? failureReasons[values[field] as FailureReason] : values[field];
    if (kind === 'text') {
      rest = utf8Encoder.encode(value as string).subarray(0, MESSAGE_BYTES_MAX);
    } else if (kind === 'bytes') {
      rest = value as Uint8Array;
    } else if (kind === 'frame') {
      rest = encodeFrame(0, value as FinalFrame).subarray(TYPE_OFFSET);
    } else {
      for (let unit = 256 ** (kind - 1); unit >= 1; unit /= 256) {
        integerBytes.push(Math.floor((value as number) / unit) % 256);
      }
    }
  }
  const payloadBytes = integerBytes.length + rest.byteLength;
  if (payloadBytes > FRAME_PAYLOAD_BYTES_MAX) throw new RangeError('frame payload too large');
  const bytes = new Uint8Array(FRAME_HEADER_BYTES + integerBytes.length);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, payloadBytes);
  view.setUint32(4, job);
  view.setUint8(TYPE_OFFSET, frameTypes[frame.type].code);
  bytes.set(integerBytes, FRAME_HEADER_BYTES);
  return [bytes, rest];
}

interface JobFrame {
  readonly job: number;
  readonly frame: Frame;
}

interface FrameSplitter {
  /**
   * The protocol error that made the stream unusable, if any. After an error, `push` returns no
   * frames.
   */
  readonly error: string | undefined;
  /**
   * Consumes a chunk of any size and returns the frames that the chunk completes. The byte fields
   * of these frames share memory with the chunks, so the chunks must not be reused.
   *
   * @param borrowed The bytes that follow the chunk. They are copied, so their memory may be reused.
   */
  push(chunk: Uint8Array, borrowed?: Uint8Array): JobFrame[];
}

/**
 * Returns an incremental frame decoder for one direction of a connection.
 *
 * @param concat Joins chunks. `Buffer.concat` is faster than the default, which has to zero the memory.
 */
export function createFrameSplitter(concat = concatChunks): FrameSplitter {
  let pending: Uint8Array[] = [];
  let pendingBytes = 0;
  let neededBytes = FRAME_HEADER_BYTES;
  const splitter = {
    error: undefined as string | undefined,
    push(chunk: Uint8Array, borrowed?: Uint8Array): JobFrame[] {
      const frames: JobFrame[] = [];
      if (splitter.error !== undefined) return frames;
      pending.push(chunk);
      pendingBytes += chunk.byteLength + (borrowed?.byteLength ?? 0);
      if (borrowed) pending.push(borrowed);
      else if (pendingBytes < neededBytes) return frames;
      const bytes = pending.length === 1 ? chunk : concat(pending, pendingBytes);
      const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
      let at = 0;
      neededBytes = FRAME_HEADER_BYTES;
      while (bytes.byteLength - at >= FRAME_HEADER_BYTES) {
        const payloadBytes = view.getUint32(at);
        const end = at + FRAME_HEADER_BYTES + payloadBytes;
        if (payloadBytes > FRAME_PAYLOAD_BYTES_MAX) {
          splitter.error = `frame of ${payloadBytes} bytes; at most ${FRAME_PAYLOAD_BYTES_MAX} are allowed`;
          return frames;
        }
        if (end > bytes.byteLength) {
          neededBytes = end - at;
          break;
        }
        const frame = decodeFrame(bytes.subarray(at + TYPE_OFFSET, end));
        if (typeof frame === 'string') {
          splitter.error = frame;
          return frames;
        }
        if (frame) frames.push({ job: view.getUint32(at + 4), frame });
        at = end;
      }
      pendingBytes = bytes.byteLength - at;
      pending = pendingBytes > 0 ? [bytes.subarray(at)] : [];
      return frames;
    },
  };
  return splitter;
}

/**
 * Concatenates chunks. It is called only once a frame is complete, so a large frame is copied only
 * once.
 */
export function concatChunks(chunks: readonly Uint8Array[], byteCount: number): Uint8Array {
  const joined = new Uint8Array(byteCount);
  let at = 0;
  for (const chunk of chunks) {
    joined.set(chunk, at);
    at += chunk.byteLength;
  }
  return joined;
}

/**
 * Decodes a frame's type byte and payload. Returns undefined for an unknown type, or an error
 * message if the frame is malformed.
 */
function decodeFrame(bytes: Uint8Array): Frame | string | undefined {
  const layout = layoutsByNumber.get(bytes[0]!);
  if (!layout) return undefined;
  const values: { [field: string]: unknown } = { type: layout.type };
  let at = 1;
  for (const [field, kind] of layout.fields) {
    if (typeof kind === 'number') {
      let value = 0;
      // Reading past the end yields NaN, and the length check below rejects the frame.
      for (const end = at + kind; at < end; at += 1) value = value * 256 + bytes[at]!;
      values[field] = value;
    } else {
      const rest = bytes.subarray(at);
      const [min, max] = layout.restBytes ?? [0, Infinity];
      if (rest.byteLength < min || rest.byteLength > max) {
        return describeMalformed(layout.type, bytes);
      }
      at = bytes.byteLength;
      if (kind === 'text') values[field] = utf8Decoder.decode(rest.subarray(0, MESSAGE_BYTES_MAX));
      else values[field] = kind === 'bytes' ? rest : decodeFinalFrame(rest);
    }
  }
  if (layout.type === 'failed') values['reason'] = reasonNames.get(values['reason'] as number);
  const frame = values as unknown as Frame;
  return at === bytes.byteLength && isValid(frame) ? frame : describeMalformed(layout.type, bytes);
}

function describeMalformed(type: FrameType, bytes: Uint8Array): string {
  return `malformed ${type} frame of ${bytes.byteLength - 1} bytes`;
}

/**
 * Decodes the final frame that is nested in EXIT_PENDING. The nested frame's type is checked before
 * decoding, because a hostile peer could otherwise nest EXIT_PENDING frames a million deep.
 */
function decodeFinalFrame(bytes: Uint8Array): Frame | string | undefined {
  const type = layoutsByNumber.get(bytes[0]!)?.type;
  return type && finalFrameTypes.has(type) ? decodeFrame(bytes) : undefined;
}

function isValid(frame: Frame): boolean {
  if ('stream' in frame && frame.stream > STREAM_MAX) return false;
  if (frame.type === 'heartbeat') return Number.isSafeInteger(frame.leaseMs + frame.idleLeaseMs);
  if (frame.type === 'clock') return Number.isSafeInteger(frame.timeMs);
  if (frame.type === 'failed') return frame.reason !== undefined;
  return frame.type !== 'exit-pending' || typeof frame.final === 'object';
}

const reasonNames = new Map<number, FailureReason>(
  Object.entries(failureReasons).map(([name, number]) => [number, name as FailureReason]),
);
