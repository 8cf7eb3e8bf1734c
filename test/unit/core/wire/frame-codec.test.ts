/** Tests the frame encoder and the incremental decoder. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type FailureReason, failureReasons } from '../../../../src/core/outcome.ts';
import {
  DATA_BYTES_MAX,
  type Frame,
  FRAME_PAYLOAD_BYTES_MAX,
  frameTypes,
} from '../../../../src/core/wire/frame.ts';
import { createFrameSplitter, encodeFrame } from '../../../../src/core/wire/frame-codec.ts';

const u32 = fc.nat({ max: 0xffffffff });
const u16 = fc.nat({ max: 0xffff });
const u8 = fc.nat({ max: 255 });
const stream = fc.constantFrom(0 as const, 1 as const, 2 as const);
const text = fc.string({ unit: 'grapheme', maxLength: 200 });
const bytes = fc.uint8Array({ maxLength: 500 });
const of = <T extends string>(type: T): fc.Arbitrary<T> => fc.constant(type);

const frame: fc.Arbitrary<Frame> = fc.oneof(
  fc.record({ type: of('hello'), version: u32, capabilities: u32 }),
  fc.record({
    type: fc.constantFrom('request' as const, 'start' as const, 'changed' as const),
    fields: bytes,
  }),
  fc.record({
    type: fc.constantFrom('placed' as const, 'run-local' as const),
    node: text,
  }),
  fc.record({ type: of('started'), pid: u32 }),
  fc.record({
    type: of('failed'),
    reason: fc.constantFrom(...(Object.keys(failureReasons) as FailureReason[])),
    message: text,
  }),
  fc.record({ type: of('exited'), status: u8 }),
  fc.record({ type: of('signal'), signal: u8, isForGroup: u8 }),
  fc.record({
    type: fc.constantFrom('signaled' as const, 'stopped' as const),
    signal: u8,
  }),
  fc.record({ type: of('lost'), pid: u32, message: text }),
  fc.record({ type: of('data'), stream, bytes }),
  fc.record({ type: fc.constantFrom('eof' as const, 'broken' as const), stream }),
  fc.record({ type: of('credit'), stream, bytes: u32 }),
  fc.record({ type: of('resize'), rows: u16, columns: u16 }),
  fc.record({ type: of('notice'), message: text }),
  fc.record({ type: of('error'), message: text }),
  fc.record({ type: of('input-offset'), method: fc.nat(3), offset: fc.maxSafeNat() }),
  fc.record({ type: of('connection'), isConnected: fc.constantFrom(0 as const, 1 as const) }),
  fc.record({ type: of('usage'), cpuMs: fc.maxSafeNat(), peakMemoryBytes: fc.maxSafeNat() }),
  fc.record({ type: of('modes'), fields: fc.uint8Array({ minLength: 49, maxLength: 49 }) }),
  fc.record({ type: of('clock'), timeMs: fc.maxSafeNat() }),
  fc.record({
    type: of('exit-pending'),
    final: fc.oneof(
      fc.record({ type: of('exited'), status: u8 }),
      fc.record({ type: of('signaled'), signal: u8 }),
      fc.record({ type: of('timed-out') }),
    ),
  }),
  fc.record({ type: fc.constantFrom('abandon', 'ping', 'pong', 'keys', 'timed-out') }),
);
const jobFrames = fc.array(fc.record({ job: u32, frame }), { maxLength: 20 });

function join(chunks: readonly Uint8Array[]): Uint8Array {
  return new Uint8Array(Buffer.concat(chunks));
}

describe('frames', () => {
  it('survive a round trip, however the stream is chunked', async () => {
    const sizes = fc.array(fc.integer({ min: 1, max: 700 }), { minLength: 1 });
    const property = fc.property(jobFrames, sizes, (sent, chunkSizes) => {
      const sentBytes = join(sent.map(({ job, frame: one }) => encodeFrame(job, one)));
      const splitter = createFrameSplitter();
      const received = [];
      for (let at = 0, index = 0; at < sentBytes.length; index += 1) {
        const size = chunkSizes[index % chunkSizes.length]!;
        for (const one of splitter.push(sentBytes.subarray(at, at + size))) {
          received.push(structuredClone(one));
        }
        at += size;
      }
      expect(splitter.error).toBeUndefined();
      expect(received).toEqual(sent);
    });
    await fc.assert(property);
  });

  it('have unique type numbers', () => {
    const numbers = Object.values(frameTypes).map(({ code }) => code);
    expect(new Set(numbers).size).toBe(numbers.length);
  });

  it('decode any bytes without throwing, and stop after an error', async () => {
    const property = fc.property(fc.array(fc.uint8Array({ maxLength: 300 })), (chunks) => {
      const splitter = createFrameSplitter();
      for (const chunk of chunks) {
        const hadFailed = splitter.error !== undefined;
        const received = splitter.push(chunk);
        if (hadFailed) expect(received).toEqual([]);
      }
    });
    await fc.assert(property);
  });

  it('are rejected from their header alone if they are too long', () => {
    const header = new Uint8Array(9);
    new DataView(header.buffer).setUint32(0, FRAME_PAYLOAD_BYTES_MAX + 1);
    const splitter = createFrameSplitter();
    splitter.push(header);
    expect(splitter.error).toContain('at most');
  });

  it('of an unknown type are skipped', () => {
    const unknown = encodeFrame(1, { type: 'ping' });
    unknown[8] = 200;
    const splitter = createFrameSplitter();
    const received = splitter.push(join([unknown, encodeFrame(2, { type: 'pong' })]));
    expect(received).toEqual([{ job: 2, frame: { type: 'pong' } }]);
  });

  it('cannot be nested recursively', () => {
    const nested = new Uint8Array(1_000_000).fill(frameTypes['exit-pending'].code);
    new DataView(nested.buffer).setUint32(0, nested.length - 9);
    const splitter = createFrameSplitter();
    splitter.push(nested);
    expect(splitter.error).toContain('malformed exit-pending frame');
  });

  it('are rejected if their data exceeds DATA_BYTES_MAX', () => {
    const sent = encodeFrame(1, {
      type: 'data',
      stream: 1,
      bytes: new Uint8Array(DATA_BYTES_MAX + 1),
    });
    const splitter = createFrameSplitter();
    splitter.push(sent);
    expect(splitter.error).toContain('malformed data frame');
  });
});
