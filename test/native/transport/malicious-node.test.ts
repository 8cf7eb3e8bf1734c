/**
 * Tests the local end of the transport against a node that sends arbitrary packets.
 *
 * @module-tag slow
 */
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import type { Duplex } from 'node:stream';
import { text } from 'node:stream/consumers';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';
import { findNativeProgram } from '../program.ts';

interface Packet {
  readonly type: number;
  readonly stream?: number;
  readonly ack?: number;
  readonly payload?: Uint8Array;
}

const program = findNativeProgram('dsh-transport');
const file = `${createTemporaryDirectory()}/packets`;
const types = { data: 1, open: 2, close: 3, ackRequest: 5 };
const violation = {
  status: 1,
  stderr: 'dsh-transport: protocol error: the connection carries invalid data\n',
};

function encode(packets: readonly Packet[]): Buffer {
  let offset = 0;
  const parts = packets.map(({ type, stream = 0, ack = 0, payload = Buffer.alloc(0) }) => {
    const header = Buffer.alloc(25, type);
    header.writeBigUInt64BE(BigInt(offset), 0);
    header.writeBigUInt64BE(BigInt(ack), 8);
    header.writeUInt32BE(stream, 16);
    header.writeUInt32BE(payload.length, 20);
    offset += header.length + payload.length;
    return Buffer.concat([header, payload]);
  });
  return Buffer.concat([Buffer.from('\0dsh-transport-1\n'), ...parts]);
}

/** Sends the packets and then a CLOSE to a new local end, and returns how it exits. */
async function attack(packets: readonly Packet[], { isChannelRead = true } = {}) {
  const id = randomBytes(16).toString('hex');
  writeFileSync(file, encode([...packets, { type: types.close }]));
  const local = spawn(program, ['local', id], { stdio: ['ignore', 'pipe', 'pipe', 'pipe'] });
  const result = Promise.all([once(local, 'exit'), text(local.stderr!)]);
  const channel = local.stdio[3] as Duplex;
  if (isChannelRead) channel.resume();
  await once(local.stdout!, 'data');
  spawn(program, ['login', id, 'sh', '-c', 'cat "$0"; cat >/dev/null', file], {
    stdio: ['ignore', 'ignore', 'ignore', 'pipe'],
  });
  const [[status], stderr] = await result;
  channel.destroy();
  return { status, stderr };
}

test('a node that follows the protocol can close the transport', async () => {
  expect(await attack([{ type: types.ackRequest }])).toEqual({ status: 0, stderr: '' });
});

test('a node cannot open a stream', async () => {
  const payload = Buffer.from('--serve');
  expect(await attack([{ type: types.open, stream: 1, payload }])).toEqual(violation);
});

test('a node cannot make the local end buffer without bound', async () => {
  const data = { type: types.data, payload: Buffer.alloc(256 * 1024) };
  expect(
    await attack(
      Array.from({ length: 40 }, () => data),
      { isChannelRead: false },
    ),
  ).toEqual(violation);
  expect(await attack(Array.from({ length: 400_000 }, () => ({ type: types.ackRequest })))).toEqual(
    violation,
  );
});

test('no sequence of packets crashes the local end', async () => {
  const packet = fc.record({
    type: fc.oneof(fc.constantFrom(types.data, types.ackRequest), fc.nat(7)),
    stream: fc.nat(1),
    ack: fc.oneof({ arbitrary: fc.constant(0), weight: 9 }, fc.nat(60)),
    payload: fc.uint8Array({ maxLength: 8 }),
  });
  const property = fc.property(fc.array(packet), async (packets) => {
    const { status, stderr } = await attack(packets);
    expect(status === 0 || stderr.endsWith(violation.stderr), stderr).toBe(true);
  });
  await fc.assert(property);
});
