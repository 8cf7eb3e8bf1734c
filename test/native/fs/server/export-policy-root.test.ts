/**
 * Tests the export policy against a malicious node when the caller is the root user, who is not
 * restricted by file permissions.
 */
import {
  chmodSync,
  chownSync,
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import {
  type MaliciousNode,
  encodeReadRequest,
  startMaliciousNode,
} from '../../../fixtures/malicious-node.ts';
import {
  encodeStruct,
  encodeFetch,
  encodeNames,
  encodeOpenRequest,
  notificationCodes,
  opcodes,
  parseReaddirplus,
  ROOT_NODE_ID,
} from '../../../fixtures/fuse-protocol.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';
import { findNativeProgram } from '../../program.ts';

const { EACCES, EROFS, EXDEV } = constants.errno;
const tempDirectory = createTemporaryDirectory();
/** Top-level directories that are replaced by fakes in the server's own mount namespace. */
const fakedDirectories = ['home', 'opt', 'srv'];
for (const name of fakedDirectories) mkdirSync(join(tempDirectory, name));
/** Starts the server with the fakes mounted, and with procfs in a subdirectory, as in a chroot. */
const serverWrapper = `exec unshare -m sh -c '
  for name in ${fakedDirectories.join(' ')}; do mount --bind ${tempDirectory}/$name /$name || exit; done
  mkdir -p "$3/jail/proc" && mount -t proc proc "$3/jail/proc" && exec "$@"' sh`;
// Copy the program, because the checkout may be in one of the replaced directories.
const program = join(tempDirectory, 'dsh-files');
copyFileSync(findNativeProgram('dsh-files'), program);
const asRoot = { tags: ['root', 'privileged-namespaces'] };
let attacker: MaliciousNode;
let listings: string;

beforeEach(async () => {
  listings = '';
  attacker = await startMaliciousNode(program, tempDirectory, {
    launcher: serverWrapper,
    onNotification(code, body) {
      if (code === notificationCodes.listing) listings += String(body);
    },
  });
});
afterEach(async () => {
  attacker.node.close();
  await attacker.node.exited;
});

test("protects another user's secrets when root works in that user's home", asRoot, async () => {
  mkdirSync(`${tempDirectory}/home/ann/.aws`, { recursive: true });
  writeFileSync(`${tempDirectory}/home/ann/.aws/credentials`, 'secret');
  await attacker.node.sendControlCommand('export /home/ann');
  const file = await attacker.lookUpPath('/home/ann/.aws/credentials');
  expect(await attacker.errnoOf(opcodes.read, file, encodeReadRequest())).toBe(EACCES);
  const create = Buffer.concat([Buffer.alloc(16), encodeNames('.bashrc')]);
  const home = await attacker.lookUpPath('/home/ann');
  expect(await attacker.errnoOf(opcodes.create, home, create)).toBe(EACCES);
});

test('lists subdirectories ahead, except those that the policy hides', asRoot, async () => {
  for (const [name, mode] of Object.entries({ open: 0o755, closed: 0o700 })) {
    mkdirSync(`${tempDirectory}/opt/a/b/${name}`, { recursive: true });
    chmodSync(`${tempDirectory}/opt/a/b/${name}`, mode);
    writeFileSync(`${tempDirectory}/opt/a/b/${name}/in-${name}`, '');
  }
  const top = await attacker.lookUpPath('/opt/a/b');
  attacker.node.post(opcodes.list, top, encodeStruct(1000, 0));
  attacker.node.post(opcodes.list, await attacker.lookUp(top, 'closed'), encodeStruct(1000, 0));
  await attacker.lookUp(top, 'open');
  expect(listings).toContain('in-open');
  expect(listings).not.toContain('in-closed');
});

test('does not export a procfs that is mounted inside a chroot', asRoot, async () => {
  const jail = await attacker.lookUp(await attacker.lookUpPath(attacker.home), 'jail');
  expect(await attacker.errnoOf(opcodes.lookup, jail, encodeNames('proc'))).toBe(EACCES);
  const { body } = await attacker.node.request(opcodes.readdirplus, jail, encodeReadRequest(4096));
  const found = parseReaddirplus(body).find(([name]) => name === 'proc');
  expect(found?.[1].nodeId).toBe(0n);
});

test(
  'exports system directories read-only, and only their world-readable files',
  asRoot,
  async () => {
    const system = mkdtempSync(`${tempDirectory}/opt/dsh-test-`);
    try {
      chmodSync(system, 0o755);
      mkdirSync(join(system, 'src'));
      writeFileSync(join(system, 'public'), 'content');
      writeFileSync(join(system, 'shadow'), 'secret', { mode: 0o640 });
      mkdirSync(join(system, 'private'), { mode: 0o700 });
      writeFileSync(join(system, 'private/key'), 'secret');
      await attacker.node.sendControlCommand(`export ${toServerPath(join(system, 'src'))}`);
      const top = await attacker.lookUpPath(toServerPath(system));
      const file = await attacker.lookUp(top, 'public');
      expect(
        String((await attacker.node.request(opcodes.read, file, encodeReadRequest())).body),
      ).toBe('content');

      const create = Buffer.concat([Buffer.alloc(16), encodeNames('new')]);
      expect(await attacker.errnoOf(opcodes.create, top, create)).toBe(EROFS);
      expect(await attacker.errnoOf(opcodes.unlink, top, encodeNames('public'))).toBe(EROFS);
      expect(await attacker.errnoOf(opcodes.setattr, file, Buffer.alloc(88))).toBe(EROFS);
      const link = Buffer.concat([encodeStruct(file), encodeNames('link')]);
      expect(
        await attacker.errnoOf(opcodes.link, await attacker.lookUpPath(attacker.home), link),
      ).toBe(EXDEV);
      expect(await attacker.errnoOf(opcodes.open, file, encodeOpenRequest(1))).toBe(EROFS);
      expect(readFileSync(join(system, 'public'), 'utf8')).toBe('content');
      const rename = Buffer.concat([encodeStruct(ROOT_NODE_ID), encodeNames('opt', 'other')]);
      expect(await attacker.errnoOf(opcodes.rename, ROOT_NODE_ID, rename)).toBe(EROFS);
      // A working directory is writable, even inside a system directory.
      expect(
        await attacker.errnoOf(opcodes.create, await attacker.lookUp(top, 'src'), create),
      ).toBe(0);
      await attacker.node.sendControlCommand(`unexport ${toServerPath(join(system, 'src'))}`);
      expect(
        await attacker.errnoOf(opcodes.create, await attacker.lookUp(top, 'src'), create),
      ).toBe(EROFS);

      const shadow = await attacker.lookUp(top, 'shadow');
      expect(await attacker.errnoOf(opcodes.read, shadow, encodeReadRequest())).toBe(EACCES);
      expect(await attacker.errnoOf(opcodes.fetch, shadow, encodeFetch())).toBe(EACCES);
      const directory = await attacker.lookUp(top, 'private');
      expect(await attacker.errnoOf(opcodes.lookup, directory, encodeNames('key'))).toBe(EACCES);
      expect(await attacker.errnoOf(opcodes.readdir, directory, encodeReadRequest(4096))).toBe(
        EACCES,
      );
    } finally {
      rmSync(system, { recursive: true });
    }
  },
);

test("protects other users' private files, even against links and renames", asRoot, async () => {
  const srvDirectory = mkdtempSync(`${tempDirectory}/srv/dsh-test-`);
  try {
    chmodSync(srvDirectory, 0o755);
    mkdirSync(join(srvDirectory, 'vault/work'), { recursive: true });
    mkdirSync(join(srvDirectory, 'project/work'), { recursive: true });
    writeFileSync(join(srvDirectory, 'vault/work/key'), 'secret', { mode: 0o600 });
    const rootFile = join(srvDirectory, 'mine');
    writeFileSync(rootFile, 'mine', { mode: 0o600 });
    chownSync(join(srvDirectory, 'vault/work/key'), 4711, 4711);
    await attacker.node.sendControlCommand(
      `export ${toServerPath(join(srvDirectory, 'project/work'))}`,
    );
    const top = await attacker.lookUpPath(toServerPath(srvDirectory));
    const vault = await attacker.lookUp(top, 'vault', 'work');
    const { body } = await attacker.node.request(
      opcodes.read,
      await attacker.lookUpPath(toServerPath(rootFile)),
      encodeReadRequest(),
    );
    expect(String(body)).toBe('mine');
    const key = await attacker.lookUp(vault, 'key');
    const workingDirectory = await attacker.lookUp(top, 'project', 'work');
    const to = (directory: bigint, ...more: readonly string[]): Buffer =>
      Buffer.concat([encodeStruct(directory), encodeNames(...more)]);
    expect(await attacker.errnoOf(opcodes.read, key, encodeReadRequest())).toBe(EACCES);
    expect(await attacker.errnoOf(opcodes.unlink, vault, encodeNames('key'))).toBe(EACCES);
    expect(
      await attacker.errnoOf(
        opcodes.setattr,
        key,
        encodeStruct(1, ...Array<number>(21).fill(0o666)),
      ),
    ).toBe(EACCES);
    expect(await attacker.errnoOf(opcodes.link, workingDirectory, to(key, 'key'))).toBe(EXDEV);
    expect(await attacker.errnoOf(opcodes.rename, vault, to(workingDirectory, 'key', 'key'))).toBe(
      EACCES,
    );
    // The second rename would move the private file to the path of a working directory.
    expect(await attacker.errnoOf(opcodes.rename, top, to(top, 'project', 'old'))).toBe(0);
    expect(await attacker.errnoOf(opcodes.rename, top, to(top, 'vault', 'project'))).toBe(EXDEV);
    expect(readdirSync(srvDirectory).toSorted()).toEqual(['mine', 'old', 'vault']);
  } finally {
    rmSync(srvDirectory, { recursive: true });
  }
});

/** Returns the path at which the server sees a file in one of the fake directories. */
function toServerPath(path: string): string {
  return path.slice(tempDirectory.length);
}
