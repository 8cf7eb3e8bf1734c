/** Tests the field lists of START and REQUEST. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { TERMINAL_MODES_BYTES } from '../../../../src/core/wire/frame.ts';
import { decodeRequest } from '../../../../src/core/wire/request.ts';
import { encodeRequest } from '../../../fixtures/encode-request.ts';
import { decodeCommand, encodeCommand } from '../../../fixtures/wire/command-codec.ts';

const bytes = fc.uint8Array({ maxLength: 100 });
const names = fc.array(fc.string({ maxLength: 20 }), { maxLength: 5 });
const nodes = names.map((list) => list.filter((name) => !name.includes(',')));
const count = fc.nat({ max: 2 ** 40 });
const mask = fc.nat({ max: 7 });
const u16 = fc.nat({ max: 0xffff });
const limitValue = fc.oneof(count, fc.constant(Infinity));
const command = fc.record({
  arguments: fc.array(bytes, { minLength: 1, maxLength: 30 }),
  environment: fc.array(bytes, { maxLength: 30 }),
  directory: bytes.map((path) => Uint8Array.from([0x2f, ...path])),
  umask: fc.nat({ max: 0o777 }),
  nice: fc.option(fc.integer({ min: -20, max: 19 }), { nil: undefined }),
  limits: fc.array(
    fc.record({ resource: fc.nat({ max: 15 }), soft: limitValue, hard: limitValue }),
    { maxLength: 16 },
  ),
  terminals: mask,
  closed: mask,
  devNull: mask,
  mergedOutput: fc.boolean(),
  window: fc.option(fc.record({ rows: u16, columns: u16, widthPixels: u16, heightPixels: u16 }), {
    nil: undefined,
  }),
  modes: fc.option(
    fc.uint8Array({ minLength: TERMINAL_MODES_BYTES, maxLength: TERMINAL_MODES_BYTES }),
    {
      nil: undefined,
    },
  ),
  timeoutMs: count,
  ignoredSignals: fc.nat(),
  coherence: fc.option(
    fc.record({
      limitMs: count,
      isOnNetworkOnly: fc.boolean(),
      directoryInode: count,
      argumentFiles: fc.array(bytes),
    }),
    { nil: undefined },
  ),
});
const request = fc.record({
  command: bytes,
  only: nodes,
  exclude: nodes,
  cpus: fc.nat({ max: 1000 }),
  memoryBytes: count,
  session: fc.nat({ max: 2 ** 22 }),
  verbosity: fc.nat({ max: 2 }),
  requireCluster: fc.boolean(),
  remoteShell: fc.string(),
  retries: fc.nat({ max: 9 }),
  remoteShellEnvironment: names,
  clientPid: count,
  directory: fc.string(),
  nodeDirectories: names,
  allowedPaths: names,
  usesNodeSystem: fc.boolean(),
  isRecipe: fc.boolean(),
  allowsLocalFallback: fc.boolean(),
  isUnderMake: fc.boolean(),
});

describe('field lists', () => {
  it('carry a command byte for byte', async () => {
    await fc.assert(
      fc.property(command, (sent) => {
        expect(decodeCommand(encodeCommand(sent))).toEqual({ ok: true, value: sent });
      }),
    );
  });

  it('carry a request', async () => {
    await fc.assert(
      fc.property(request, (sent) => {
        expect(decodeRequest(encodeRequest(sent))).toMatchObject({ ok: true, value: sent });
      }),
    );
  });

  it('decode any bytes without throwing', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 400 }), (input) => {
        decodeCommand(input);
        decodeRequest(input);
      }),
    );
  });

  it.each([
    ['no arguments', { arguments: [], directory: Uint8Array.of(0x2f) }, /without arguments/],
    ['a relative directory', { directory: Uint8Array.of(0x61) }, /not an absolute path/],
  ])('reject a command with %s', async (_what, change, reason) => {
    const [sent] = await fc.sample(command, { numRuns: 1 });
    const decoded = decodeCommand(encodeCommand({ ...sent!, ...change }));
    expect(decoded).toMatchObject({ ok: false, reason: expect.stringMatching(reason) });
  });
});
