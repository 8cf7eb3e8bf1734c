/** Encodes the frames that `frame.ts` specifies, and splits a byte stream into them. */
import { type FailureReason, failureReasons } from '../outcome.ts';
import { readU32 } from './bytes.ts';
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

const JOB_OFFSET = 4;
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

/** Encodes a frame as `encodeFrame` does, but in two parts, of which the second is not a copy. */
export function encodeFrameParts(job: number, frame: Frame): [Uint8Array, Uint8Array] {
  const { integerBytes, rest } = encodePayload(frame);
  const payloadBytes = integerBytes.length + rest.byteLength;
  if (payloadBytes > FRAME_PAYLOAD_BYTES_MAX) throw new RangeError('frame payload too large');

  const bytes = new Uint8Array(FRAME_HEADER_BYTES + integerBytes.length);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, payloadBytes);
  view.setUint32(JOB_OFFSET, job);
  view.setUint8(TYPE_OFFSET, frameTypes[frame.type].code);
  bytes.set(integerBytes, FRAME_HEADER_BYTES);
  return [bytes, rest];
}

/** Encodes a frame's integer fields, and the field that occupies the rest of its payload. */
function encodePayload(frame: Frame): { integerBytes: number[]; rest: Uint8Array } {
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
  return { integerBytes, rest };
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
  const state: SplitterState = {
    pending: [],
    pendingBytes: 0,
    neededBytes: FRAME_HEADER_BYTES,
    error: undefined,
  };
  return {
    get error() {
      return state.error;
    },
    push(chunk, borrowed) {
      if (state.error !== undefined) return [];
      addPending(state, chunk);
      // Borrowed bytes must be copied now, even if they complete no frame.
      if (borrowed) addPending(state, borrowed);
      else if (state.pendingBytes < state.neededBytes) return [];

      const bytes = state.pending.length === 1 ? chunk : concat(state.pending, state.pendingBytes);
      return splitFrames(state, bytes);
    },
  };
}

interface SplitterState {
  /** The chunks that have not been decoded yet. */
  pending: Uint8Array[];
  pendingBytes: number;
  /** How many bytes must be pending to complete the next header or frame. */
  neededBytes: number;
  error: string | undefined;
}

function addPending(state: SplitterState, chunk: Uint8Array): void {
  state.pending.push(chunk);
  state.pendingBytes += chunk.byteLength;
}

/** Decodes the complete frames in `bytes`, up to the first error, and leaves the rest pending. */
function splitFrames(state: SplitterState, bytes: Uint8Array): JobFrame[] {
  const frames: JobFrame[] = [];
  let at = 0;
  state.neededBytes = FRAME_HEADER_BYTES;
  while (bytes.byteLength - at >= FRAME_HEADER_BYTES) {
    const payloadBytes = readU32(bytes, at);
    const end = at + FRAME_HEADER_BYTES + payloadBytes;
    if (payloadBytes > FRAME_PAYLOAD_BYTES_MAX) {
      state.error = `frame of ${payloadBytes} bytes; at most ${FRAME_PAYLOAD_BYTES_MAX} are allowed`;
      return frames;
    }
    if (end > bytes.byteLength) {
      state.neededBytes = end - at;
      break;
    }

    const frame = decodeFrame(bytes.subarray(at + TYPE_OFFSET, end));
    if (typeof frame === 'string') {
      state.error = frame;
      return frames;
    }
    if (frame) frames.push({ job: readU32(bytes, at + JOB_OFFSET), frame });
    at = end;
  }

  state.pendingBytes = bytes.byteLength - at;
  state.pending = state.pendingBytes > 0 ? [bytes.subarray(at)] : [];
  return frames;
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
      // Reading past the end yields NaN, and the length check below rejects the frame.
      values[field] = decodeInteger(bytes, at, kind);
      at += kind;
    } else {
      const rest = bytes.subarray(at);
      const [min, max] = layout.restBytes ?? [0, Infinity];
      if (rest.byteLength < min || rest.byteLength > max) {
        return describeMalformed(layout.type, bytes);
      }
      at = bytes.byteLength;
      values[field] = decodeRest(kind, rest);
    }
  }

  if (layout.type === 'failed') values['reason'] = reasonNames.get(values['reason'] as number);
  const frame = values as unknown as Frame;
  return at === bytes.byteLength && isValid(frame) ? frame : describeMalformed(layout.type, bytes);
}

function decodeInteger(bytes: Uint8Array, at: number, byteCount: number): number {
  let value = 0;
  for (let index = 0; index < byteCount; index += 1) value = value * 256 + bytes[at + index]!;
  return value;
}

function decodeRest(kind: 'text' | 'bytes' | 'frame', rest: Uint8Array): unknown {
  if (kind === 'text') return utf8Decoder.decode(rest.subarray(0, MESSAGE_BYTES_MAX));
  return kind === 'bytes' ? rest : decodeFinalFrame(rest);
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
