/** Tests the hashes and blocks that the file server sends, and when it declares them obsolete. */
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { shellQuote } from '../../../../tools/lab/configuration.ts';
import { eventually } from '../../../fixtures/eventually.ts';
import {
  BLOCK_BYTES,
  encodeFetch,
  encodeNames,
  encodeStruct,
  type FileBlocks,
  notificationCodes,
  opcodes,
  parseFileBlocks,
} from '../../../fixtures/fuse-protocol.ts';
import { type MaliciousNode, startMaliciousNode } from '../../../fixtures/malicious-node.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';
import { findNativeProgram } from '../../program.ts';

const HASH_BYTES = 32;
const FETCH_SPECULATIVE = 2n;
const program = findNativeProgram('dsh-files');
const tempDirectory = createTemporaryDirectory();
let remote: MaliciousNode;
let path: string;
let file: bigint;
/** What has arrived about `file`. */
let hashes: FileBlocks[];
let blocks: FileBlocks[];
let invalidationCount: number;

/** Starts the file server, and looks up a new file with this content. */
async function start(content: Buffer | string, launcher = 'exec'): Promise<void> {
  [hashes, blocks, invalidationCount] = [[], [], 0];
  remote = await startMaliciousNode(program, tempDirectory, {
    launcher,
    onNotification(code, body) {
      if (body.readBigUInt64LE(0) !== file) return;
      if (code === notificationCodes.hashes) hashes.push(parseFileBlocks(body));
      if (code === notificationCodes.block) blocks.push(parseFileBlocks(body));
      if (code === notificationCodes.invalidateInode) invalidationCount += 1;
    },
  });
  path = join(remote.home, 'work/data');
  fs.writeFileSync(path, content);
  file = await remote.lookUpPath(path);
}

afterEach(async () => {
  remote.node.close();
  await remote.node.exited;
});

const fetchBlocks = (options?: Parameters<typeof encodeFetch>[0]): Promise<number> =>
  remote.errnoOf(opcodes.fetch, file, encodeFetch(options));

test('sends the hashes and the content that a request asks for, as far as they exist', async () => {
  const content = randomBytes(10 * BLOCK_BYTES + 5);
  await start(content);
  expect(await fetchBlocks({ firstBlock: 1n, hashCount: 99, contentCount: 9 })).toBe(0);
  const sent = Buffer.concat(hashes.map(({ count, data }) => data.subarray(0, count * HASH_BYTES)));
  const last = execFileSync('b2sum', ['-l', '256'], { input: content.subarray(-5) });
  expect(sent.toString('hex', 9 * HASH_BYTES)).toBe(last.toString().slice(0, 2 * HASH_BYTES));
  const received = Buffer.concat(blocks.map(({ data }) => data));
  expect(received.equals(content.subarray(BLOCK_BYTES, -5))).toBe(true);

  [hashes, blocks] = [[], []];
  expect(await fetchBlocks({ fileBytesMax: 5n })).toBe(0);
  expect(await fetchBlocks({ firstBlock: 2n ** 64n - 1n })).toBe(0);
  expect(await fetchBlocks({ hashCount: 2 ** 31 })).toBe(constants.errno.EINVAL);
  expect(hashes).toMatchObject([{ count: 1 }, { count: 0, fileBytes: content.length }]);
  expect(blocks).toEqual([]);
});

test('a file of which the node has only hashes is watched, also through a new link', async () => {
  await start('old');
  await fetchBlocks({ contentCount: 0 });
  fs.linkSync(path, join(remote.home, 'settings/link'));
  await remote.node.sendControlCommand('sync');
  await fetchBlocks({ contentCount: 0 });
  invalidationCount = 0;
  fs.writeFileSync(join(remote.home, 'settings/link'), 'new');
  await remote.node.sendControlCommand('sync');
  expect(invalidationCount).toBe(1);
});

test('sends nothing about a private file unless a process reads it', async () => {
  await start('private');
  fs.chmodSync(path, 0o600);
  expect(await fetchBlocks({ flags: FETCH_SPECULATIVE })).not.toBe(0);
  expect([...hashes, ...blocks]).toEqual([]);
  expect(await fetchBlocks()).toBe(0);
  expect(String(blocks[0]?.data)).toBe('private');
});

test('other requests overtake the hashing of a large file', async () => {
  await start('');
  fs.truncateSync(path, 4096 * BLOCK_BYTES);
  void fetchBlocks({ hashCount: 4096, contentCount: 0 });
  await remote.errnoOf(opcodes.getattr, file, encodeStruct(0n, 0n));
  expect(hashes.reduce((sum, { count }) => sum + count, 0)).toBeLessThan(4096);
});

test('a change discards the blocks that have not been sent', async () => {
  await start(Buffer.alloc(96 * BLOCK_BYTES));
  const work = await remote.lookUpPath(join(remote.home, 'work'));
  remote.node.socket.pause();
  const fetches = Array.from({ length: 12 }, (_, i) =>
    fetchBlocks({ firstBlock: BigInt(8 * i), hashCount: 0, contentCount: 8 }),
  );
  async function waitUntilHandled(name: string): Promise<void> {
    remote.node.post(
      opcodes.mkdir,
      work,
      Buffer.concat([encodeStruct(0o755, 0), encodeNames(name)]),
    );
    await eventually(() => expect(fs.existsSync(join(remote.home, 'work', name))).toBe(true));
  }
  await waitUntilHandled('before');
  fs.appendFileSync(path, 'more');
  await waitUntilHandled('after');
  remote.node.socket.resume();
  expect(new Set(await Promise.all(fetches))).toEqual(new Set([0]));
  expect(invalidationCount).toBe(1);
  expect(blocks.length).toBeLessThan(48);
});

test('without a watch, an equal status does not confirm content that was young', {
  tags: ['user-namespaces', 'unshare-keep-caps'],
}, async () => {
  const limit = 'echo 0 >/proc/sys/user/max_inotify_watches';
  // The remote shell is Node.js, which the new namespace may not reach through /proc.
  const server = 'exec "$1" "$2" "$3" "$0" "$5" "$6"';
  await start(
    '',
    `exec unshare --map-current-user --keep-caps sh -c '${limit}; ${server}' ${shellQuote(process.execPath)}`,
  );
  const revalidate = (): Promise<number> =>
    remote.errnoOf(opcodes.getattr, file, encodeStruct(0n, 0n));
  // On a busy host, the file may have aged by the time it is read.
  await eventually(async () => {
    fs.writeFileSync(path, 'young');
    await revalidate();
    invalidationCount = 0;
    await fetchBlocks();
    await fetchBlocks();
    expect(invalidationCount).toBe(0);
    await revalidate();
    await revalidate();
    expect(invalidationCount).toBe(1);
  });
});
