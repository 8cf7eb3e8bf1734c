/**
 * Tests the file server against a malicious node, which requests files that are not exported and
 * sends requests that no kernel would send.
 */
import { execFileSync } from 'node:child_process';
import {
  linkSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterEach, beforeEach, expect, test } from 'vitest';
import {
  type MaliciousNode,
  encodeReadRequest,
  startMaliciousNode,
} from '../../../fixtures/malicious-node.ts';
import {
  encodeStruct,
  encodeNames,
  encodeOpenRequest,
  notificationCodes,
  opcodes,
  ROOT_NODE_ID,
} from '../../../fixtures/fuse-protocol.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';
import { findNativeProgram } from '../../program.ts';

const { ENOENT, EACCES, EBUSY, EINVAL, ESTALE, EPERM, ELOOP, EOPNOTSUPP } = constants.errno;
const program = findNativeProgram('dsh-files');
const tempDirectory = createTemporaryDirectory();
let attacker: MaliciousNode;

beforeEach(async () => {
  attacker = await startMaliciousNode(program, tempDirectory);
});
afterEach(async () => {
  attacker.node.close();
  await attacker.node.exited;
});

test('serves an exported file', async () => {
  const file = await attacker.lookUp(await attacker.lookUpPath(attacker.home), 'work', 'file');
  const { error, body } = await attacker.node.request(opcodes.read, file, encodeReadRequest());
  expect([error, String(body)]).toEqual([0, 'content']);
});

test('limits extended attributes to user.* and ACLs, and to what the policy allows', async () => {
  const set = (file: bigint, name: string): Promise<number> =>
    attacker.errnoOf(
      opcodes.setxattr,
      file,
      Buffer.concat([encodeStruct(0, 0), encodeNames(name)]),
    );
  const file = await attacker.lookUpPath(join(attacker.home, 'work/file'));
  for (const name of ['security.capability', 'security.a', 'trusted.a', 'system.nfs4_acl']) {
    expect(await set(file, name), name).toBe(EOPNOTSUPP);
    expect(await attacker.errnoOf(opcodes.removexattr, file, encodeNames(name))).toBe(EOPNOTSUPP);
    const get = Buffer.concat([encodeStruct(64, 0), encodeNames(name)]);
    expect(await attacker.errnoOf(opcodes.getxattr, file, get), name).toBe(EOPNOTSUPP);
  }
  const config = await attacker.lookUpPath(join(attacker.home, '.ssh/config'));
  for (const name of ['user.a', 'system.posix_acl_access']) {
    expect(await set(config, name), name).toBe(EACCES);
  }
});

test('resolves one name per lookup, and never follows symlinks', async () => {
  const top = await attacker.lookUpPath(attacker.home);
  for (const invalidName of ['..', '.', '', '../outside', 'work/file', '/etc/passwd']) {
    expect(await attacker.errnoOf(opcodes.lookup, top, encodeNames(invalidName)), invalidName).toBe(
      EINVAL,
    );
  }
  expect(await attacker.errnoOf(opcodes.lookup, top, Buffer.from('work'))).toBe(EINVAL);
  const link = await attacker.lookUp(top, 'out');
  expect([EINVAL, ELOOP]).toContain(
    await attacker.errnoOf(opcodes.read, link, encodeReadRequest()),
  );
  expect(await attacker.errnoOf(opcodes.lookup, 4711n, encodeNames('x'))).toBe(ESTALE);
});

test('replaces kernel filesystems with empty mount points', async () => {
  for (const name of ['proc', 'sys', 'dev', 'run', '.dsh']) {
    const directory = await attacker.lookUp(ROOT_NODE_ID, name);
    expect(
      (await attacker.node.request(opcodes.readdir, directory, encodeReadRequest(4096))).body,
    ).toHaveLength(0);
    expect(await attacker.errnoOf(opcodes.lookup, directory, encodeNames('self'))).toBe(ENOENT);
    expect(await attacker.errnoOf(opcodes.rmdir, ROOT_NODE_ID, encodeNames(name))).toBe(EBUSY);
  }
});

test('synthesizes mount points for node-local paths, even over existing files', async () => {
  writeFileSync(join(attacker.home, 'work/data'), '');
  const work = await attacker.lookUp(await attacker.lookUpPath(attacker.home), 'work');
  await attacker.lookUp(work, 'data');
  await attacker.node.sendControlCommand(
    `mount node ${join(attacker.home, 'work/data/new/scratch')}`,
  );
  await attacker.node.sendControlCommand(`mount node-file ${join(attacker.home, 'work/file')}`);
  expect(
    await attacker.errnoOf(
      opcodes.readdir,
      await attacker.lookUp(work, 'data', 'new', 'scratch'),
      encodeReadRequest(),
    ),
  ).toBe(0);
  const file = await attacker.lookUp(work, 'file');
  expect((await attacker.node.request(opcodes.read, file, encodeReadRequest())).body).toHaveLength(
    0,
  );
  expect(await attacker.errnoOf(opcodes.open, file, encodeOpenRequest(1))).toBe(
    constants.errno.EROFS,
  );
  expect(readFileSync(join(attacker.home, 'work/file'), 'utf8')).toBe('content');
});

test('evicts dentries when the node has cached too many', { tags: ['slow'] }, async () => {
  attacker.node.close();
  let invalidatedCount = 0;
  attacker = await startMaliciousNode(findNativeProgram('dsh-files', false), tempDirectory, {
    onNotification: (code) => {
      invalidatedCount += Number(code === notificationCodes.invalidateEntry);
    },
  });
  const top = await attacker.lookUpPath(attacker.home);
  for (let i = 0; i < 250_000; i += 1) {
    attacker.node.post(opcodes.lookup, top, encodeNames(`missing-${i}`));
  }
  await attacker.lookUp(top, 'work');
  expect(invalidatedCount).toBeGreaterThan(10_000);
});

test('refuses to create devices', async () => {
  const device = Buffer.alloc(16);
  device.writeUInt32LE(0o60666);
  device.writeUInt32LE(0x800, 4);
  const body = Buffer.concat([device, encodeNames('disk')]);
  expect(
    await attacker.errnoOf(opcodes.mknod, await attacker.lookUpPath(attacker.home), body),
  ).toBe(EPERM);
});

test('refuses to create a file over a FIFO', async () => {
  execFileSync('mkfifo', [join(attacker.home, 'pipe')]);
  const body = Buffer.concat([Buffer.alloc(16), encodeNames('pipe')]);
  expect(
    await attacker.errnoOf(opcodes.create, await attacker.lookUpPath(attacker.home), body),
  ).toBe(ESTALE);
});

test('does not follow symlinks in a directory that was moved after its lookup', async () => {
  const work = await attacker.lookUp(await attacker.lookUpPath(attacker.home), 'work');
  await attacker.lookUp(work, 'file');
  execFileSync('mv', [join(attacker.home, 'work'), join(attacker.directory, 'moved')]);
  mkdirSync(join(attacker.home, 'work'));
  symlinkSync(attacker.directory, join(attacker.directory, 'moved/up'));
  linkSync(join(attacker.directory, 'outside'), join(attacker.directory, 'moved/hard'));
  // The directory stays usable, as for a process inside it, but its symlinks are not followed.
  const link = await attacker.lookUp(work, 'up');
  expect(await attacker.errnoOf(opcodes.lookup, link, encodeNames('outside'))).not.toBe(0);
});

test('survives arbitrary requests, and disconnects on an oversized message', async () => {
  const top = await attacker.lookUpPath(attacker.home);
  const before = readdirSync(attacker.directory);
  await fc.assert(
    fc.property(
      fc.integer({ min: 0, max: 60 }).filter((code) => ![2, 16, 36, 42].includes(code)),
      fc.constantFrom(ROOT_NODE_ID, top, 0n, 2n ** 64n - 1n),
      fc.uint8Array({ maxLength: 200 }),
      async (opcode, file, body) => {
        const { error } = await attacker.node.request(opcode, file, body);
        expect(error).toBeGreaterThanOrEqual(0);
      },
    ),
    { numRuns: 2000 },
  );
  expect(readdirSync(attacker.directory)).toEqual(before);
  expect(readFileSync(join(attacker.directory, 'outside'), 'utf8')).toBe('secret');
  const oversizedHeader = Buffer.alloc(8, 0xff);
  attacker.node.sendRaw(oversizedHeader);
  expect(await attacker.node.exited).toBe(0);
});
