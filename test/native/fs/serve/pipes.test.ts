/** Tests the file server's end of named pipes against a malicious node. */
import { execFileSync } from 'node:child_process';
import { closeSync, constants, openSync, readFileSync, readSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { encodeStruct, opcodes } from '../../../fixtures/fuse-protocol.ts';
import { startMaliciousNode } from '../../../fixtures/malicious-node.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';
import { findNativeProgram } from '../../program.ts';

const program = findNativeProgram('dsh-files');
const tempDirectory = createTemporaryDirectory();

/** From native/fs/pipe-protocol.h. */
const [PIPE_OPEN, PIPE_DATA, PIPE_WRITES] = [1, 5, 2];
const record = Buffer.from('\x04\0evil');

test('no sequence of messages reaches a protected pipe or a regular file', async () => {
  const { node, home, lookUpPath } = await startMaliciousNode(program, tempDirectory);
  onTestFinished(() => node.close());
  const paths = ['.ssh/pipe', 'work/pipe', 'work/last', 'work/file'].map((each) =>
    join(home, each),
  );
  const [secret, , last] = paths.slice(0, 3).map(createFilledPipe);
  const files = await Promise.all(paths.map(lookUpPath));
  const messages = fc.record({
    file: fc.constantFrom(files[0]!, files[1]!, files[3]!, 12345n),
    relay: fc.bigInt(0n, 3n),
    type: fc.oneof(fc.constant(PIPE_OPEN), fc.nat(8)),
    value: fc.oneof(fc.nat(15), fc.nat()),
    data: fc.oneof(fc.constant(record), fc.uint8Array({ maxLength: 4 })),
  });
  const send = (
    file: bigint,
    relay: bigint,
    type: number,
    value: number,
    data: Uint8Array,
  ): bigint =>
    node.post(opcodes.pipe, file, Buffer.concat([encodeStruct(relay, type, value, 0, 0), data]));
  for (const { file, relay, type, value, data } of fc.sample(messages, 5000))
    send(file, relay, type, value, data);

  // Messages are handled in order, so the data in the last pipe shows that all have been.
  readPipe(last!);
  const nonblocking = 4;
  send(files[2]!, 9n, PIPE_OPEN, PIPE_WRITES | nonblocking, Buffer.alloc(0));
  send(files[2]!, 9n, PIPE_DATA, 0, record);
  await expect.poll(() => readPipe(last!), { timeout: 60_000 }).toBe('evil');
  expect([readPipe(secret!), readFileSync(paths[3]!, 'utf8')]).toEqual(['content', 'content']);
});

function createFilledPipe(path: string): number {
  execFileSync('mkfifo', [path]);
  const descriptor = openSync(path, constants.O_RDWR | constants.O_NONBLOCK);
  onTestFinished(() => closeSync(descriptor));
  writeSync(descriptor, 'content');
  return descriptor;
}

function readPipe(descriptor: number): string {
  const bytes = Buffer.alloc(100);
  return bytes.toString('utf8', 0, readSync(descriptor, bytes));
}
