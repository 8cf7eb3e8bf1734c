/** Tests what may overtake file data while the node does not read, and fragmented requests. */
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { eventually } from '../../../fixtures/eventually.ts';
import {
  encodeNames,
  encodeOpenRequest,
  encodeStruct,
  encodeWriteBehind,
  notificationCodes,
  opcodes,
} from '../../../fixtures/fuse-protocol.ts';
import {
  encodeReadRequest,
  type MaliciousNode,
  startMaliciousNode,
} from '../../../fixtures/malicious-node.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';
import { findNativeProgram } from '../../program.ts';

const MIB = 1024 * 1024;
const READ_COUNT = 12;
const program = findNativeProgram('dsh-files');
const tempDirectory = createTemporaryDirectory();
const content = randomBytes(MIB);
let remote: MaliciousNode;
let work: bigint;
let large: bigint;
/** What has arrived from the file server, in order. */
let arrivals: string[];

beforeEach(async () => {
  remote = await startMaliciousNode(program, tempDirectory, {
    onNotification(code, body) {
      if (code === notificationCodes.invalidateInode && body.readBigUInt64LE(0) === large) {
        arrivals.push('invalidation');
      }
    },
  });
  arrivals = [];
  fs.writeFileSync(inWork('large'), content);
  work = await remote.lookUpPath(inWork(''));
  large = await remote.lookUp(work, 'large');
});

afterEach(async () => {
  remote.node.close();
  await remote.node.exited;
});

test('small responses overtake the reads of another command', async () => {
  const file = await remote.lookUp(work, 'file');
  remote.node.socket.pause();
  const reads = startReads(1);
  remote.node.command = 2;
  const small = send('small', opcodes.read, file, encodeReadRequest());
  await resumeWhenHandled();
  expect((await small).toString()).toBe('content');
  expect((await reads).every((body) => body.equals(content))).toBe(true);
  // If the quantum has shrunk during the pause, the small read waits for a turn, unlike the mkdir.
  expect(arrivals.slice(0, 2).toSorted()).toEqual(['mkdir', 'small']);
});

test('two commands take turns', async () => {
  remote.node.socket.pause();
  const reads = [startReads(1), startReads(2)];
  await resumeWhenHandled();
  expect((await Promise.all(reads)).flat().every((body) => body.equals(content))).toBe(true);
  expect(arrivals.slice(0, 7).filter((name) => name === 'read 2').length).toBeOneOf([2, 3]);
});

test('an invalidation does not overtake the content of its file', async () => {
  remote.node.socket.pause();
  const reads = startReads(1);
  await waitUntilHandled('first');
  fs.appendFileSync(inWork('large'), 'more');
  await resumeWhenHandled();
  await reads;
  await eventually(() => expect(arrivals).toContain('invalidation'));
  expect(arrivals.indexOf('invalidation')).toBeGreaterThan(arrivals.lastIndexOf('read 1'));
});

test('a truncation does not overtake the content of its file', async () => {
  remote.node.socket.pause();
  const reads = startReads(1);
  remote.node.command = 2;
  const flags = fs.constants.O_WRONLY | fs.constants.O_TRUNC;
  const truncation = send('truncation', opcodes.open, large, encodeOpenRequest(flags));
  await resumeWhenHandled();
  await Promise.all([reads, truncation]);
  expect(arrivals.indexOf('truncation')).toBe(READ_COUNT);
});

test('a file that keeps changing during an outage is invalidated only once', async () => {
  remote.node.socket.pause();
  const reads = startReads(1);
  for (let i = 0; i < 10; i += 1) {
    await waitUntilHandled(`round-${i}`);
    fs.appendFileSync(inWork('large'), 'more');
  }
  remote.node.socket.resume();
  await Promise.all([reads, remote.node.sendControlCommand('sync')]);
  expect(arrivals.filter((name) => name === 'invalidation')).toHaveLength(1);
});

test('a fragmented request takes effect with its last fragment, or never', async () => {
  const file = await remote.lookUp(work, 'file');
  const flags = fs.constants.O_WRONLY | fs.constants.O_APPEND;
  const opened = await remote.node.request(opcodes.open, file, encodeOpenRequest(flags));
  const handle = opened.body.readBigUInt64LE(0);
  const split = (flow: number, text: string): [Buffer, Buffer] => {
    const body = encodeWriteBehind(handle, 0, text, flags);
    const header = encodeStruct(40 + body.length, opcodes.write, 1000n, file, 0, 0, 0, 0);
    const request = Buffer.concat([header, body]);
    return [
      encodeFragment(flow, request.length, 82, request.subarray(82)),
      encodeFragment(flow, request.length, 0, request.subarray(0, 82)),
    ];
  };
  const [canceled, second, first] = [split(0, ' canceled'), split(0, ' two'), split(1, ' one')];
  remote.node.sendRaw(Buffer.concat([canceled[0], second[0], ...first, second[1]]));
  expect(await remote.errnoOf(opcodes.flush, file, encodeStruct(handle, 0n, 0n))).toBe(0);
  expect(fs.readFileSync(inWork('file'), 'utf8')).toBe('content one two');
});

test.for([
  ['an unknown flow', [encodeFragment(64, 16, 8)]],
  ['an oversized message', [encodeFragment(0, 2 * MIB, 2 * MIB - 8)]],
  ['data beyond the message', [encodeFragment(0, 16, 12)]],
  ['a gap', [encodeFragment(0, 32, 24), encodeFragment(0, 32, 8)]],
] as const)('the server disconnects on a fragment with %s', async ([, fragments]) => {
  remote.node.sendRaw(Buffer.concat(fragments));
  expect(await remote.node.exited).toBe(0);
});

function inWork(name: string): string {
  return join(remote.home, 'work', name).replace(/\/$/, '');
}

/** Sends a request, and records its response in `arrivals` under `name`. */
async function send(name: string, opcode: number, file: bigint, body: Buffer): Promise<Buffer> {
  return (await remote.node.request(opcode, file, body, () => arrivals.push(name))).body;
}

/** Reads the large file repeatedly, as the given command. */
function startReads(command: number): Promise<Buffer[]> {
  remote.node.command = command;
  const read = (): Promise<Buffer> =>
    send(`read ${command}`, opcodes.read, large, encodeReadRequest(MIB));
  return Promise.all(Array.from({ length: READ_COUNT }, read));
}

/** Waits until the server has handled all requests and local changes, by making a directory. */
async function waitUntilHandled(name: string): Promise<void> {
  const request = Buffer.concat([encodeStruct(0o755, 0), encodeNames(name)]);
  void send('mkdir', opcodes.mkdir, work, request);
  await eventually(() => expect(fs.existsSync(inWork(name))).toBe(true));
}

async function resumeWhenHandled(): Promise<void> {
  await waitUntilHandled('last');
  remote.node.socket.resume();
}

/** Encodes a MESSAGE_FRAGMENT of a MESSAGE_REQUEST that has `length` bytes. */
function encodeFragment(
  flow: number,
  length: number,
  offset: number,
  data: Buffer = Buffer.alloc(8),
): Buffer {
  const headers = encodeStruct(16 + data.length, 25, flow, 2, length, offset);
  return Buffer.concat([headers, data, Buffer.alloc(-data.length & 7)]);
}
