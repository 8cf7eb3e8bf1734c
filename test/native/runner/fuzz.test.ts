/**
 * Fuzzes the native frame and command decoders under AddressSanitizer.
 *
 * @module-tag slow
 */
import * as fc from 'fast-check';
import { describe, it } from 'vitest';
import { encodeFrame } from '../../../src/core/wire/frame-codec.ts';
import { readCorpus, replayInputs } from '../../fixtures/fuzz-target.ts';
import { toBytes } from '../../fixtures/runner.ts';
import { commandDefaults, encodeCommand } from '../../fixtures/wire/command-codec.ts';

const INPUTS = 5000;

const text = fc.uint8Array({ minLength: 0, maxLength: 12 });
const fields = fc
  .record({
    arguments: fc.array(text, { maxLength: 4 }),
    environment: fc.array(text, { maxLength: 4 }),
    umask: fc.nat(0o777),
    nice: fc.option(fc.integer({ min: -20, max: 19 }), { nil: undefined }),
    terminals: fc.nat(7),
    modes: fc.option(fc.uint8Array({ minLength: 49, maxLength: 49 }), { nil: undefined }),
    timeoutMs: fc.nat(),
  })
  .map((overrides) =>
    encodeCommand({
      ...commandDefaults,
      directory: Buffer.from('/'),
      limits: [{ resource: 7, soft: 10, hard: Infinity }],
      window: { rows: 24, columns: 80, widthPixels: 0, heightPixels: 0 },
      ...overrides,
    }),
  );
const frames = fc.oneof(
  fields.map((bytes) => encodeFrame(1, { type: 'start', fields: bytes })),
  text.map((bytes) => encodeFrame(1, { type: 'data', stream: 0, bytes })),
  fc.constantFrom(
    encodeFrame(0, { type: 'hello', version: 1, capabilities: 0 }),
    encodeFrame(1, { type: 'credit', stream: 1, bytes: 100 }),
    encodeFrame(1, { type: 'resize', rows: 1, columns: 1 }),
    encodeFrame(1, { type: 'failed', reason: 'not-found', message: 'no' }),
  ),
);

/** Valid input with some bytes overwritten, and sometimes truncated. */
const mutated = fc
  .tuple(
    fc.oneof(
      fields,
      fc.array(frames, { minLength: 1, maxLength: 5 }).map((list) => Buffer.concat(list)),
    ),
    fc.array(fc.tuple(fc.nat(), fc.oneof(fc.constantFrom(0, 1, 255), fc.nat(255))), {
      maxLength: 6,
    }),
    fc.nat(40),
  )
  .map(([bytes, changes, cut]) => {
    const copy = Buffer.from(bytes);
    for (const [at, value] of changes) if (copy.length > 0) copy[at % copy.length] = value;
    return copy.subarray(0, Math.max(copy.length - (cut > 20 ? cut - 20 : 0), 0));
  });

describe('the decoders', () => {
  it(`survive ${INPUTS} mutated inputs`, async () => {
    replayInputs('frames', await fc.sample(mutated, { numRuns: INPUTS }));
  });

  it('survive their fuzzing corpus', () => {
    replayInputs('frames', readCorpus('frames'));
  });

  it.each([
    ['a valid command', undefined],
    ['an empty file report', new Uint8Array()],
  ])('find no memory error in %s', (_, report) => {
    const argumentFiles = report ? [report] : [];
    const command = {
      ...commandDefaults,
      coherence: { limitMs: 1, isOnNetworkOnly: false, directoryInode: 0, argumentFiles },
      arguments: toBytes('true'),
      environment: [],
      directory: Buffer.from('/'),
      umask: 0,
    };
    const start = encodeFrame(1, { type: 'start', fields: encodeCommand(command) });
    replayInputs('frames', [start]);
  });
});
