/** Encodes the frames that `frame.ts` describes, and splits a stream of bytes into them. */
import { MODES_BYTES } from './command.ts';
import { type FailureReason, failureReasons } from '../outcome.ts';
import {
  DATA_BYTES_MAX,
  type EndFrame,
  endFrames,
  type Frame,
  FRAME_HEADER_BYTES,
  FRAME_PAYLOAD_BYTES_MAX,
  type FrameType,
  frameTypes,
} from './frame.ts';

/** A number of so many bytes, or what takes the rest of the payload. `end`: a type and its payload. */
type Kind = 1 | 2 | 4 | 8 | 'text' | 'bytes' | 'end';

/** The fields of each payload, in their order. */
const layouts: { readonly [T in FrameType]: { readonly [field: string]: Kind } } = {
  hello: { version: 4, capabilities: 4 },
  request: { fields: 'bytes' },
  start: { fields: 'bytes' },
  placed: { node: 'text' },
  'run-here': { node: 'text' },
  started: { pid: 4 },
  failed: { reason: 1, message: 'text' },
  exited: { status: 1 },
  signalled: { signal: 1 },
  lost: { pid: 4, message: 'text' },
  data: { stream: 1, bytes: 'bytes' },
  eof: { stream: 1 },
  broken: { stream: 1 },
  credit: { stream: 1, bytes: 4 },
  signal: { signal: 1 },
  resize: { rows: 2, columns: 2 },
  abandon: {},
  notice: { message: 'text' },
  ping: {},
  pong: {},
  stopped: { signal: 1 },
  'timed-out': {},
  ending: { end: 'end' },
  changed: { fields: 'bytes' },
  keys: {},
  clock: { timeMs: 8 },
  modes: { fields: 'bytes' },
  usage: { cpuMs: 4 },
  accepted: { node: 'text' },
  background: {},
};

/** By the number of the type. */
const formats = new Map(
  Object.entries(frameTypes).map(([type, number]) => [
    number,
    { type: type as FrameType, fields: Object.entries(layouts[type as FrameType]) },
  ]),
);

const TYPE_AT = 8;
const TEXT_BYTES_MAX = 4096;
const utf8Encoder = new TextEncoder();
const utf8Decoder = new TextDecoder();

export function encodeFrame(job: number, frame: Frame): Uint8Array {
  const values = frame as unknown as { readonly [field: string]: unknown };
  const numbers: number[] = [];
  let rest: Uint8Array = new Uint8Array(0);
  for (const [field, kind] of formats.get(frameTypes[frame.type])!.fields) {
    const value =
      field === 'reason' ? failureReasons[values[field] as FailureReason] : values[field];
    if (kind === 'text') rest = utf8Encoder.encode(value as string).subarray(0, TEXT_BYTES_MAX);
    else if (kind === 'bytes') rest = value as Uint8Array;
    else if (kind === 'end') rest = encodeFrame(0, value as EndFrame).subarray(TYPE_AT);
    else {
      for (let unit = 256 ** (kind - 1); unit >= 1; unit /= 256) {
        numbers.push(Math.floor((value as number) / unit) % 256);
      }
    }
  }
  const payloadBytes = numbers.length + rest.byteLength;
  if (payloadBytes > FRAME_PAYLOAD_BYTES_MAX) throw new RangeError('frame payload too large');
  const bytes = new Uint8Array(FRAME_HEADER_BYTES + payloadBytes);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, payloadBytes);
  view.setUint32(4, job);
  view.setUint8(TYPE_AT, frameTypes[frame.type]);
  bytes.set(numbers, FRAME_HEADER_BYTES);
  bytes.set(rest, FRAME_HEADER_BYTES + numbers.length);
  return bytes;
}

interface JobFrame {
  readonly job: number;
  readonly frame: Frame;
}

interface FrameSplitter {
  /** Why the stream is unusable, if it is; `push` returns nothing more then. */
  readonly error: string | undefined;
  /**
   * Takes the next piece, of any size, and returns the frames that it completes. Their bytes are
   * views of the pieces: copy what outlives the call.
   */
  push(piece: Uint8Array): JobFrame[];
}

export function createFrameSplitter(): FrameSplitter {
  let pending: Uint8Array[] = [];
  let pendingBytes = 0;
  let wantedBytes = FRAME_HEADER_BYTES;
  const splitter = {
    error: undefined as string | undefined,
    push(piece: Uint8Array): JobFrame[] {
      const frames: JobFrame[] = [];
      if (splitter.error !== undefined) return frames;
      pending.push(piece);
      pendingBytes += piece.byteLength;
      if (pendingBytes < wantedBytes) return frames;
      const bytes = pending.length === 1 ? piece : join(pending, pendingBytes);
      const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
      let at = 0;
      wantedBytes = FRAME_HEADER_BYTES;
      while (bytes.byteLength - at >= FRAME_HEADER_BYTES) {
        const payloadBytes = view.getUint32(at);
        const end = at + FRAME_HEADER_BYTES + payloadBytes;
        if (payloadBytes > FRAME_PAYLOAD_BYTES_MAX) {
          splitter.error = `frame of ${payloadBytes} bytes; at most ${FRAME_PAYLOAD_BYTES_MAX} are allowed`;
          return frames;
        }
        if (end > bytes.byteLength) {
          wantedBytes = end - at;
          break;
        }
        const frame = decodeFrame(bytes.subarray(at + TYPE_AT, end));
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

/** Only when a whole frame is there, so that a large one is copied once. */
function join(pieces: readonly Uint8Array[], byteCount: number): Uint8Array {
  const whole = new Uint8Array(byteCount);
  let at = 0;
  for (const piece of pieces) {
    whole.set(piece, at);
    at += piece.byteLength;
  }
  return whole;
}

/**
 * @param bytes the type and the payload.
 * @returns undefined for a type that this version does not know; a text says what is wrong.
 */
function decodeFrame(bytes: Uint8Array): Frame | string | undefined {
  const format = formats.get(bytes[0]!);
  if (!format) return undefined;
  const values: { [field: string]: unknown } = { type: format.type };
  let at = 1;
  for (const [field, kind] of format.fields) {
    if (typeof kind === 'number') {
      let value = 0;
      // Past the end this is not a number.
      for (const end = at + kind; at < end; at += 1) value = value * 256 + bytes[at]!;
      values[field] = value;
    } else {
      const rest = bytes.subarray(at);
      at = bytes.byteLength;
      if (kind === 'text') values[field] = utf8Decoder.decode(rest.subarray(0, TEXT_BYTES_MAX));
      else values[field] = kind === 'bytes' ? rest : decodeEnd(rest);
    }
  }
  if (format.type === 'failed') values['reason'] = reasonNames.get(values['reason'] as number);
  const frame = values as unknown as Frame;
  if (at === bytes.byteLength && isSound(frame)) return frame;
  return `malformed ${format.type} frame of ${bytes.byteLength - 1} bytes`;
}

/** Looks at the type first, since a hostile frame could contain a million others, one in the other. */
function decodeEnd(bytes: Uint8Array): Frame | string | undefined {
  const type = formats.get(bytes[0]!)?.type;
  return type && endFrames.has(type) ? decodeFrame(bytes) : undefined;
}

function isSound(frame: Frame): boolean {
  if ('stream' in frame && frame.stream > 3) return false;
  if (frame.type === 'data') return frame.bytes.byteLength <= DATA_BYTES_MAX;
  if (frame.type === 'modes') return frame.fields.byteLength === MODES_BYTES;
  if (frame.type === 'clock') return Number.isSafeInteger(frame.timeMs);
  if (frame.type === 'failed') return frame.reason !== undefined;
  return frame.type !== 'ending' || typeof frame.end === 'object';
}

const reasonNames = new Map<number, FailureReason>(
  Object.entries(failureReasons).map(([name, number]) => [number, name as FailureReason]),
);
