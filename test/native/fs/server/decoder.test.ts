/**
 * Runs the request decoder's fuzz target (`native/fuzz/requests.c`) under sanitizers.
 *
 * @module-tag slow
 */
import { test } from 'vitest';
import { opcodes } from '../../../fixtures/fuse-protocol.ts';
import { readCorpus, replayInputs } from '../../../fixtures/fuzz-target.ts';

test('the decoder survives its fuzzing corpus', () => {
  replayInputs('requests', readCorpus('requests'));
});

test('the decoder accepts no unsafe name, after arguments of any length', () => {
  const names = ['', '.', '..', '../a', 'a'.repeat(256)];
  const tails = names.flatMap((name) => [name, `${name}\0a\0`, `a\0${name}\0`]);
  const heads = Object.values(opcodes).flatMap((opcode) =>
    Array.from({ length: 17 }, (_, length) => Buffer.from([opcode, ...Buffer.alloc(length)])),
  );
  const inputs = heads.flatMap((head) =>
    tails.map((tail) => Buffer.concat([head, Buffer.from(tail)])),
  );
  replayInputs('requests', inputs);
});
