/** Tests the file server's handling of creates that the node has acknowledged already, without a kernel. */
import * as fs from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import * as fuse from '../../../fixtures/fuse-protocol.ts';
import { type MaliciousNode, startMaliciousNode } from '../../../fixtures/malicious-node.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';
import { findNativeProgram } from '../../program.ts';

const { encodeNames, encodeStruct, opcodes } = fuse;
const { EACCES, EIO, EPERM } = constants.errno;
const { O_EXCL, O_TRUNC, O_WRONLY } = fs.constants;
const ACKNOWLEDGED_FLAG = 2 ** 31;
const FATTR_MODE = 1;
const program = findNativeProgram('dsh-files');
let remote: MaliciousNode;
let root: string;
let command = 0;
let serial = 0;

interface OpenFile {
  readonly id: bigint;
  readonly handle: bigint;
}

beforeAll(async () => {
  remote = await startMaliciousNode(program, createTemporaryDirectory());
});
afterAll(() => remote.node.close());
beforeEach(async () => {
  root = fs.mkdtempSync(join(remote.home, 'work/'));
  remote.node.command = command += 1;
  await remote.node.sendControlCommand(`begin ${command} 0 journal`);
});

/** Sends an acknowledged CREATE, and an acknowledged write of `remote`. */
async function create(path: string, flags: number): Promise<OpenFile> {
  const directory = await remote.lookUpPath(join(path, '..'));
  const header = encodeStruct(ACKNOWLEDGED_FLAG + O_WRONLY + flags, 0o644, 0, (serial += 1));
  const name = encodeNames(path.split('/').at(-1)!);
  const handle = remote.node.post(opcodes.create, directory, Buffer.concat([header, name]));
  const id = ((directory >> 40n) << 40n) + (1n << 39n) + BigInt(serial);
  remote.node.post(opcodes.write, id, fuse.encodeWriteBehind(handle, 0, 'remote'));
  return { id, handle };
}

/** Closes a file, and returns the errno value. */
async function close({ id, handle }: OpenFile): Promise<number> {
  const body = encodeStruct(handle, 0, 0, 0n);
  const { error } = await remote.node.request(opcodes.flush, id, body);
  remote.node.post(opcodes.release, id, body);
  return error;
}

/** Fences and ends the command, and returns the events about it. */
async function end(): Promise<string> {
  await remote.node.sendControlCommand(`fence ${command}`);
  await remote.node.sendControlCommand(`end ${command}`);
  return remote.node.events.splice(0).join('\n');
}

test('the journal lists a new file, and a lookup finds its nodeid', async () => {
  const file = await create(`${root}/new`, O_EXCL);
  expect(await close(file)).toBe(0);
  expect(await remote.lookUpPath(`${root}/new`)).toBe(file.id);
  expect(await end()).toContain(Buffer.from(`${root}/new`).toString('hex'));
});

test('the journal backs up a file that another process created first', async () => {
  fs.writeFileSync(`${root}/new`, 'a local file');
  await remote.lookUpPath(`${root}/new`);
  expect(await close(await create(`${root}/new`, O_TRUNC))).toBe(0);
  expect(fs.readFileSync(`${root}/new`, 'utf8')).toBe('remote');
  const events = await end();
  expect(events).toContain(Buffer.from('a local file').toString('hex'));
});

test('a fenced command creates nothing, and is not blamed for that', async () => {
  await remote.node.sendControlCommand(`fence ${command}`);
  expect(await close(await create(`${root}/new`, O_EXCL))).toBe(EIO);
  expect(fs.readdirSync(root)).toEqual([]);
  expect(await end()).not.toMatch(/^failure/m);
});

test('a failed change of attributes fails close and the command', async () => {
  const file = await create(`${root}/new`, O_EXCL);
  const valid = ACKNOWLEDGED_FLAG + FATTR_MODE;
  const body = encodeStruct(valid, 0, file.handle, 0n, 0n, 0n, 0n, 0n, 0, 0, 0, 0o4755, 0, 0, 0, 0);
  remote.node.post(opcodes.setattr, file.id, body);
  expect(await close(file)).toBe(EPERM);
  expect(await end()).toMatch(/^failure .*\/new could not be written/m);
});

test('a node cannot truncate a protected file this way', async () => {
  const path = join(remote.home, '.bashrc');
  fs.writeFileSync(path, 'protected');
  expect(await close(await create(path, O_TRUNC))).toBe(EACCES);
  expect(fs.readFileSync(path, 'utf8')).toBe('protected');
  await end();
});

test('a nodeid that is used twice keeps its first file', async () => {
  const first = await create(`${root}/first`, O_EXCL);
  serial -= 1;
  await create(`${root}/second`, O_EXCL);
  expect(await close(first)).toBe(0);
  expect(await remote.lookUpPath(`${root}/first`)).toBe(first.id);
  expect(await end()).toMatch(/^failure .*\/second could not be created/m);
});
