/** Tests that the file servers of one agent hash a system file once, and never send an outdated hash. */
import { execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { constants } from 'node:os';
import { beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import type { Addon } from '../../../../src/os/addon.ts';
import { eventually } from '../../../fixtures/eventually.ts';
import {
  BLOCK_BYTES,
  encodeFetch,
  notificationCodes,
  opcodes,
  parseFileBlocks,
} from '../../../fixtures/fuse-protocol.ts';
import { startMaliciousNode } from '../../../fixtures/malicious-node.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';
import { findNativeProgram } from '../../program.ts';

const LARGE_BLOCKS = 256;
const directory = createTemporaryDirectory();
const addon = { exports: {} as Addon };
let sharedHashes: [table: number, inotify: number];

describe('the hashes of system files', { tags: ['root', 'python3'] }, () => {
  let mapper: Awaited<ReturnType<typeof startPython>>;

  beforeAll(async () => {
    process.dlopen(addon, findNativeProgram('dsh-addon.node', false));
    for (const name of ['small', 'large', 'changed', 'mapped', 'foreign', 'writable']) {
      fs.writeFileSync(`${directory}/${name}`, randomBytes(BLOCK_BYTES), { mode: 0o644 });
    }
    fs.truncateSync(`${directory}/large`, LARGE_BLOCKS * BLOCK_BYTES);
    fs.chownSync(`${directory}/foreign`, 1, 1);
    fs.chmodSync(`${directory}/writable`, 0o666);
    // Only the first write to a page changes the timestamps.
    mapper = await startPython(
      `f = open('mapped', 'r+b'); m = mmap.mmap(f.fileno(), 0); m[0] ^= 1; pause(); m[1] ^= 1`,
    );
    // The file server distrusts a ctime for four seconds.
    const agedMs = Date.now() + 4000;
    await eventually(() => expect(Date.now()).toBeGreaterThan(agedMs));
    return () => void mapper.kill();
  });
  beforeEach(() => {
    sharedHashes = [addon.exports.createSharedMemory()!, addon.exports.createInotify()!];
    return () => sharedHashes.forEach((each) => fs.closeSync(each));
  });

  test('are computed once by servers that start together, and not by a later one', async () => {
    const servers = await Promise.all([1, 2, 3].map(() => startServer('large')));
    const counts = await Promise.all(servers.map((each) => each.countBlocksRead()));
    // On a busy host, a server may give up waiting for a block.
    expect(counts.reduce((sum, count) => sum + count)).toBeLessThan(1.2 * LARGE_BLOCKS);
    expect(await hashInNewServer('large')).toBe(0);
  });

  test('follow a change that keeps the size', async () => {
    await hashInNewServer('changed');
    fs.writeFileSync(`${directory}/changed`, 'new', { flag: 'r+' });
    expect(await hashInNewServer('changed')).toBe(1);
  });

  test('follow a write through a mapping that no server has seen', async () => {
    await hashInNewServer('mapped');
    mapper.stdin!.end();
    await once(mapper, 'exit');
    expect(await hashInNewServer('mapped')).toBe(1);
  });

  test.for(['foreign', 'writable'])('are not shared for a %s file', async (name) => {
    expect([await hashInNewServer(name), await hashInNewServer(name)]).toEqual([1, 1]);
  });

  test('survive a torn entry, and a server that never releases its lock', async () => {
    await hashInNewServer('small');
    const [table] = sharedHashes;
    const offset = fs.readFileSync(table).indexOf(hashFirstBlock('small'), 0, 'hex');
    fs.writeSync(table, 'torn', offset);
    const locker = await startPython('fcntl.lockf(3, fcntl.LOCK_EX); pause()', table);
    onTestFinished(() => void locker.kill());
    expect([await hashInNewServer('small'), await hashInNewServer('small')]).toEqual([1, 0]);
  });

  test('are subject to the export policy of each server', async () => {
    await hashInNewServer('small');
    const { node, hashes, fetch } = await startServer('small');
    await node.sendControlCommand(`add-rule secret ${directory}/small`);
    expect([await fetch(), hashes]).toEqual([constants.errno.EACCES, []]);
  });
});

/** Runs a script until it calls `pause`, which returns at the end of its input. */
async function startPython(script: string, ...descriptors: number[]) {
  const prelude = 'import fcntl, mmap, sys\ndef pause(): print(flush=True); sys.stdin.read()\n';
  const child = spawn('python3', ['-c', prelude + script], {
    cwd: directory,
    stdio: ['pipe', 'pipe', 'inherit', ...descriptors],
  });
  await once(child.stdout!, 'data');
  return child;
}

/** Returns how many blocks a new server reads for a file's hashes, and kills that server. */
async function hashInNewServer(name: string): Promise<number> {
  const { node, countBlocksRead } = await startServer(name);
  const count = await countBlocksRead();
  node.close();
  await node.exited;
  return count;
}

async function startServer(name: string) {
  const hashes: string[] = [];
  const remote = await startMaliciousNode(findNativeProgram('dsh-files'), directory, {
    sharedHashes,
    onNotification(code, body) {
      if (code === notificationCodes.hashes) {
        hashes.push(parseFileBlocks(body).data.toString('hex', 0, 32));
      }
    },
  });
  const { node } = remote;
  onTestFinished(() => node.close());
  node.isSystemMount = true;
  const file = await remote.lookUpPath(`${directory}/${name}`);
  const fetch = () =>
    remote.errnoOf(opcodes.fetch, file, encodeFetch({ hashCount: LARGE_BLOCKS, contentCount: 0 }));
  const countBytesRead = () => Number(/\d+/.exec(fs.readFileSync(`/proc/${node.pid}/io`, 'utf8')));

  async function countBlocksRead(): Promise<number> {
    const before = countBytesRead();
    expect(await fetch()).toBe(0);
    const count = Math.floor((countBytesRead() - before) / BLOCK_BYTES);
    expect(hashes[0]).toBe(hashFirstBlock(name));
    return count;
  }
  return { node, hashes, fetch, countBlocksRead };
}

function hashFirstBlock(name: string): string {
  const input = fs.readFileSync(`${directory}/${name}`).subarray(0, BLOCK_BYTES);
  return execFileSync('b2sum', ['-l', '256'], { input }).toString().slice(0, 64);
}
