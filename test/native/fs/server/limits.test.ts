/**
 * Tests the file server at its resource limits, and with directories that change while they are
 * listed.
 *
 * @module-tag slow
 */
import * as fs from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterEach, expect, test } from 'vitest';
import { readLink } from '../../../../src/os/read-files.ts';
import { waitUntil } from '../../../../tools/lab/wait.ts';
import { type MaliciousNode, startMaliciousNode } from '../../../fixtures/malicious-node.ts';
import {
  encodeStruct,
  encodeNames,
  encodeOpenRequest,
  encodeWriteBehind,
  opcodes,
  parseEntry,
  parseReaddirplus,
} from '../../../fixtures/fuse-protocol.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';
import { findNativeProgram } from '../../program.ts';

const program = findNativeProgram('dsh-files');
const tempDirectory = createTemporaryDirectory();
let remote: MaliciousNode;

afterEach(async () => {
  remote.node.close();
  await remote.node.exited;
});

test('a listing caches more directories than the descriptor limit', async () => {
  remote = await startMaliciousNode(program, tempDirectory, { launcher: 'ulimit -n 64; exec' });
  for (let i = 0; i < 300; i += 1) fs.mkdirSync(join(remote.home, `work/${i}`));
  const work = await remote.lookUpPath(join(remote.home, 'work'));
  const { body } = await remote.node.request(opcodes.readdirplus, work, listRequest(0n, 65_536));
  const cached = parseReaddirplus(body).filter(
    ([name, entry]) => /^\d/.test(name) && entry.isCached,
  );
  expect(cached).toHaveLength(300);
});

// Other file servers would take each new open for a possible writer, and open the file in turn.
test('a file that was reopened to test for writers stays open', async () => {
  remote = await startMaliciousNode(program, tempDirectory, { launcher: 'ulimit -n 64; exec' });
  const paths = Array.from({ length: 100 }, (_, index) => join(remote.home, `work/${index}.h`));
  for (const path of paths) fs.writeFileSync(path, 'text');
  await remote.node.request(
    opcodes.read,
    await remote.lookUpPath(paths[0]!),
    listRequest(0n, 4096),
  );
  for (const path of paths) await remote.lookUpPath(path);
  const descriptors = `/proc/${remote.node.pid}/fd`;
  const isOpen = () =>
    fs.readdirSync(descriptors).some((name) => readLink(`${descriptors}/${name}`) === paths[0]);
  expect(isOpen()).toBe(false);
  await waitUntil('the file to stay open', async () => {
    fs.readFileSync(paths[0]!);
    await remote.node.sendControlCommand('sync-point').catch(() => {});
    return isOpen();
  });
});

test('more files can be written concurrently than the descriptor limit', async () => {
  remote = await startMaliciousNode(program, tempDirectory, { launcher: 'ulimit -n 64; exec' });
  const work = await remote.lookUpPath(join(remote.home, 'work'));
  const files = [];
  for (let i = 0; i < 200; i += 1) {
    const request = Buffer.concat([encodeStruct(0, 0o644, 0, 0), encodeNames(`${i}`)]);
    const { error, body } = await remote.node.request(opcodes.create, work, request);
    expect(error).toBe(0);
    files.push({ nodeid: parseEntry(body).nodeId, handle: body.readBigUInt64LE(128) });
  }
  for (const { nodeid, handle } of files) {
    remote.node.post(opcodes.write, nodeid, encodeWriteBehind(handle, 0, 'text'));
  }
  for (const [i, { nodeid, handle }] of files.entries()) {
    expect(await remote.errnoOf(opcodes.flush, nodeid, encodeStruct(handle, 0n, 0n))).toBe(0);
    expect(fs.readFileSync(join(remote.home, `work/${i}`), 'utf8')).toBe('text');
  }
});

test('a write beyond the file size limit fails, and the server continues', async () => {
  remote = await startMaliciousNode(program, tempDirectory, { launcher: 'ulimit -f 1; exec' });
  const file = await remote.lookUpPath(join(remote.home, 'work/file'));
  const opened = await remote.node.request(opcodes.open, file, encodeOpenRequest(1));
  const handle = opened.body.readBigUInt64LE(0);
  remote.node.post(opcodes.write, file, encodeWriteBehind(handle, 4096, 'text'));
  const flushed = remote.errnoOf(opcodes.flush, file, encodeStruct(handle, 0n, 0n));
  expect(await Promise.race([flushed, remote.node.exited])).toBe(constants.errno.EFBIG);
});

test('a lock ends with its handle, even if FORGET overtakes RELEASE', async () => {
  remote = await startMaliciousNode(program, tempDirectory);
  const path = join(remote.home, 'work/file');
  const tryLock = (file: bigint, owner: bigint): Promise<number> =>
    // An exclusive flock(2), through a handle with the same ID as its owner.
    remote.errnoOf(opcodes.setlk, file, encodeStruct(owner, owner, 0n, 0n, 1, 0, 1, 0));
  const file = await remote.lookUpPath(path);
  expect(await tryLock(file, 1000n)).toBe(0);
  expect(await tryLock(file, 1001n)).toBe(constants.errno.EAGAIN);
  remote.node.post(opcodes.forget, file, encodeStruct(1n));
  remote.node.post(opcodes.release, file, encodeStruct(1000n, 0, 0, 1000n));
  expect(await tryLock(await remote.lookUpPath(path), 1002n)).toBe(0);
});

test('a program that has been read survives descriptor eviction and its replacement', async () => {
  remote = await startMaliciousNode(program, tempDirectory, { launcher: 'ulimit -n 64; exec' });
  const path = join(remote.home, 'work/sim');
  fs.writeFileSync(path, 'old', { mode: 0o755 });
  for (let i = 0; i < 300; i += 1) fs.mkdirSync(join(remote.home, `work/${i}`));
  const work = await remote.lookUpPath(join(remote.home, 'work'));
  const sim = await remote.lookUp(work, 'sim');
  await remote.node.request(opcodes.read, sim, listRequest(0n, 1));
  await remote.node.request(opcodes.readdirplus, work, listRequest(0n, 65_536));
  fs.rmSync(path);
  fs.writeFileSync(path, 'new');
  const { body } = await remote.node.request(opcodes.read, sim, listRequest(0n, 4096));
  expect(body.toString()).toBe('old');
});

test('a file that is being written survives descriptor eviction and a local rename', async () => {
  remote = await startMaliciousNode(program, tempDirectory, { launcher: 'ulimit -n 64; exec' });
  for (let i = 0; i < 300; i += 1) fs.mkdirSync(join(remote.home, `work/${i}`));
  const work = await remote.lookUpPath(join(remote.home, 'work'));
  const file = await remote.lookUp(work, 'file');
  const { body } = await remote.node.request(
    opcodes.open,
    file,
    encodeOpenRequest(fs.constants.O_WRONLY),
  );
  const handle = body.readBigUInt64LE(0);
  const write = (offset: number, text: string): bigint =>
    remote.node.post(opcodes.write, file, encodeWriteBehind(handle, offset, text));
  write(0, 'one ');
  await remote.node.request(opcodes.readdirplus, work, listRequest(0n, 65_536));
  fs.renameSync(join(remote.home, 'work/file'), join(remote.home, 'rotated'));
  write(4, 'two ');
  expect(await remote.errnoOf(opcodes.flush, file, encodeStruct(handle, 0n, 0n))).toBe(0);
  expect(fs.readFileSync(join(remote.home, 'rotated'), 'utf8')).toBe('one two ');
});

test('a file that is being written keeps its descriptor once it is read-only', async () => {
  remote = await startMaliciousNode(program, tempDirectory, { launcher: 'ulimit -n 64; exec' });
  const work = await remote.lookUpPath(join(remote.home, 'work'));
  for (let i = 0; i < 200; i += 1) {
    const mode = i === 0 ? 0o444 : 0o644;
    const request = Buffer.concat([encodeStruct(0, mode, 0, 0), encodeNames(`${i}`)]);
    expect(await remote.errnoOf(opcodes.create, work, request)).toBe(0);
  }
  const descriptors = `/proc/${remote.node.pid}/fd`;
  const paths = fs.readdirSync(descriptors).map((name) => readLink(`${descriptors}/${name}`));
  expect(paths).toContain(join(remote.home, 'work/0'));
});

// The agent keeps these paths until the command ends.
test('the agent learns at most 8,192 paths per command', async () => {
  remote = await startMaliciousNode(program, tempDirectory);
  const names = Array.from({ length: 8300 }, (_, index) => `${index}`);
  for (const name of names) fs.writeFileSync(join(remote.home, 'work', name), '');
  const work = await remote.lookUpPath(join(remote.home, 'work'));
  async function countReportedPaths(command: number): Promise<number> {
    await remote.node.sendControlCommand(`begin ${command}`);
    remote.node.command = command;
    const files = await Promise.all(names.map((name) => remote.lookUp(work, name)));
    await Promise.all(files.map((file) => remote.errnoOf(opcodes.read, file, listRequest(0n, 1))));
    await remote.node.sendControlCommand(`end ${command}`);
    return remote.node.usedEvents.splice(0).length;
  }
  expect(await countReportedPaths(1)).toBe(8192);
  expect(await countReportedPaths(2)).toBe(8300 - 8192);
});

const step = fc.oneof(
  fc.record({ read: fc.nat(2) }),
  fc.record({ toggle: fc.uniqueArray(fc.nat(59), { maxLength: 20 }) }),
);

test('concurrent readers get each unchanged entry exactly once', async () => {
  remote = await startMaliciousNode(program, tempDirectory);
  await fc.assert(
    fc.property(fc.array(step, { minLength: 40, maxLength: 80 }), async (steps) => {
      const path = fs.mkdtempSync(join(remote.home, 'work/'));
      for (let i = 0; i < 40; i += 1) fs.writeFileSync(join(path, `${i}`), '');
      const directory = await remote.lookUpPath(path);
      const readers = new Map<number, Reader>();
      for (const each of steps) {
        if ('toggle' in each) {
          for (const name of each.toggle) toggle(path, `${name}`, readers.values());
          continue;
        }
        const reader = readers.get(each.read) ?? startReader(path);
        readers.set(each.read, reader);
        if (await readMore(directory, reader)) continue;
        const seen = reader.seen.filter((name) => reader.expected.has(name));
        expect(seen.toSorted()).toEqual([...reader.expected].toSorted());
        readers.delete(each.read);
      }
    }),
    { numRuns: 30 },
  );
});

interface Reader {
  offset: bigint;
  readonly seen: string[];
  /** The names that have existed continuously since the reader started. */
  readonly expected: Set<string>;
}

function startReader(path: string): Reader {
  return { offset: 0n, seen: [], expected: new Set(fs.readdirSync(path)) };
}

/** Removes the file if it exists, and creates it otherwise. */
function toggle(directory: string, name: string, readers: Iterable<Reader>): void {
  const path = join(directory, name);
  if (fs.existsSync(path)) fs.rmSync(path);
  else fs.writeFileSync(path, '');
  for (const { expected } of readers) expected.delete(name);
}

/** Reads up to twelve entries. Resolves to false at the end of the directory. */
async function readMore(directory: bigint, reader: Reader): Promise<boolean> {
  const direntBytes = 32;
  const request = listRequest(reader.offset, 12 * direntBytes);
  const { body } = await remote.node.request(opcodes.readdir, directory, request);
  for (let at = 0; at < body.length; at += direntBytes) {
    reader.offset = body.readBigUInt64LE(at + 8);
    reader.seen.push(body.toString('utf8', at + 24, at + 24 + body.readUInt32LE(at + 16)));
  }
  return body.length > 0;
}

function listRequest(offset: bigint, sizeBytes: number): Buffer {
  return encodeStruct(0n, offset, sizeBytes, 0, 0n, 0n);
}
