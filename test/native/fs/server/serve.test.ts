/**
 * Tests the file server's request handling, including with few descriptors, slow disks and
 * restricted permissions.
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { shellQuote } from '../../../../tools/lab/configuration.ts';
import * as kernels from '../../../fixtures/fuse-kernel-model.ts';
import { encodeStruct, encodeNames, opcodes } from '../../../fixtures/fuse-protocol.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';
import { findNativeProgram } from '../../program.ts';

const MIB = 1_048_576;
const program = findNativeProgram('dsh-files');
let kernel: kernels.FuseKernel;
let home: string;

/**
 * Starts the file server behind `wrapper`, a shell command prefix, and connects a simulated kernel.
 */
async function start(wrapper: string): Promise<void> {
  const tempDirectory = createTemporaryDirectory();
  home = join(tempDirectory, 'home');
  fs.mkdirSync(home);
  const wrapperScript = join(tempDirectory, 'start');
  fs.writeFileSync(wrapperScript, `#!/bin/sh\n${wrapper} ${shellQuote(program)} "$@"\n`, {
    mode: 0o755,
  });
  kernel = await kernels.startFuseKernel(wrapperScript, { home, directory: tempDirectory });
}
afterEach(async () => {
  kernel.node.close();
  await kernel.node.exited;
});

test('serves more files and directories than the descriptor limit', {
  tags: ['slow'],
}, async () => {
  await start('ulimit -n 100; exec');
  for (let i = 0; i < 300; i += 1) {
    fs.mkdirSync(join(home, `${i}`));
    fs.writeFileSync(join(home, `${i}/old`), `old ${i}`);
  }
  for (let i = 0; i < 300; i += 1) {
    await kernels.readFile(kernel, `${i}/old`);
    expect(String((await kernels.findFile(kernel, `${i}/old`))?.content)).toBe(`old ${i}`);
    await kernels.writeFile(kernel, `${i}/new`, `new ${i}`);
    expect(fs.readFileSync(join(home, `${i}/new`), 'utf8')).toBe(`new ${i}`);
  }
});

test('a new file belongs to the user who creates it, even if the caller is root', {
  tags: ['root'],
}, async () => {
  await start('exec');
  fs.mkdirSync(join(home, 'team'));
  fs.chownSync(join(home, 'team'), 0, 50);
  fs.chmodSync(join(home, 'team'), 0o2777);
  kernel.node.user = 4711;
  await kernels.writeFile(kernel, 'file', 'text');
  await kernels.writeFile(kernel, 'team/file', 'text');
  await kernels.makeDirectory(kernel, 'directory');
  const ownersOf = (path: string): readonly number[] => {
    const { uid, gid } = fs.lstatSync(join(home, path));
    return [uid, gid];
  };
  expect(ownersOf('file')).toEqual([4711, 4711]);
  expect(ownersOf('directory')).toEqual([4711, 4711]);
  expect(ownersOf('team/file')).toEqual([4711, 50]);
});

test('handles many concurrent fsync requests', async () => {
  await start('exec');
  await kernels.writeFile(kernel, 'file', 'text');
  const { nodeId } = (await kernels.findFile(kernel, 'file'))!;
  const responses = await Promise.all(
    Array.from({ length: 200 }, () =>
      kernel.node.request(opcodes.fsync, nodeId, encodeStruct(0n, 0n)),
    ),
  );
  expect(new Set(responses.map(({ error }) => error))).toEqual(new Set([0]));
});

async function countRequests(work: () => Promise<unknown>): Promise<number> {
  const postNoOp = (): bigint => kernel.node.post(opcodes.forget, 0n, encodeStruct(0n));
  const before = postNoOp();
  await work();
  return Number(postNoOp() - before) - 1;
}

test('readahead and prefetched attributes avoid round trips', async () => {
  await start('exec');
  for (let i = 0; i < 100; i += 1) fs.writeFileSync(join(home, `${i}`), `text ${i}`);
  await kernels.listDirectory(kernel, '');
  const listed = kernel.home.listing!.filter((name) => !name.startsWith('.'));
  const reads = await countRequests(async () => {
    for (const name of listed) await kernels.readFile(kernel, name);
  });
  expect(listed.length).toBe(100);
  expect(reads).toBeLessThan(10);
  expect(String((await kernels.findFile(kernel, '42'))?.content)).toBe('text 42');
  await kernels.writeFile(kernel, 'new', 'text');
  expect(await countRequests(() => kernels.statFile(kernel, 'new'))).toBe(0);
});

test('readahead continues in the next directory, and covers files with several links', async () => {
  await start('exec');
  for (const directory of ['first', 'second']) {
    fs.mkdirSync(join(home, directory));
    for (let i = 0; i < 12; i += 1) {
      fs.writeFileSync(join(home, directory, `${i}`), 'text');
      fs.linkSync(join(home, directory, `${i}`), join(home, `${directory}-${i}`));
    }
  }
  const readDirectory = async (directory: string): Promise<number> => {
    await kernels.listDirectory(kernel, directory);
    const { listing } = (await kernels.findFile(kernel, directory))!;
    return countRequests(async () => {
      for (const name of listing!.filter((each) => !each.startsWith('.'))) {
        await kernels.readFile(kernel, `${directory}/${name}`);
      }
    });
  };
  expect([await readDirectory('first'), await readDirectory('second')]).toEqual([3, 1]);
});

test('SEEK_DATA skips the hole in a sparse file', async () => {
  await start('exec');
  const file = fs.openSync(join(home, 'sparse'), 'w');
  fs.writeSync(file, 'end', MIB);
  fs.closeSync(file);
  const { nodeId } = (await kernels.findFile(kernel, 'sparse'))!;
  const SEEK_DATA = 3;
  const { body } = await kernel.node.request(
    opcodes.lseek,
    nodeId,
    encodeStruct(0n, 0n, SEEK_DATA, 0),
  );
  expect(Number(body.readBigUInt64LE(0))).toBe(MIB);
});

/** Mounts a network filesystem that never responds. */
const mountHungFilesystem = `exec unshare -m sh -c '
  mkdir "$3/dead" && exec 3<>/dev/fuse &&
  mount -i -t fuse.dead -o fd=3,rootmode=40000,user_id=0,group_id=0 dead "$3/dead" && exec "$@"' sh`;

test('a hung network filesystem does not block other requests', {
  tags: ['root', 'fuse'],
}, async () => {
  await start(mountHungFilesystem);
  const { node, home: top } = kernel;
  const responses: string[] = [];
  const { body } = await node.request(opcodes.lookup, top.nodeId, encodeNames('dead'));
  void node.request(opcodes.lookup, body.readBigUInt64LE(0), encodeNames('file'), () =>
    responses.push('dead'),
  );
  await kernels.writeFile(kernel, 'file', 'text');
  await kernels.listDirectory(kernel, 'file');
  await kernels.readFile(kernel, 'file');
  expect(String((await kernels.findFile(kernel, 'file'))?.content)).toBe('text');
  expect(responses).toEqual([]);
});

// The simulated node's requests carry UID 0, which is the file server's UID only if the tests run
// as root.
test('a read-only file is not modified', { tags: ['root', 'cap-sys-ptrace'] }, async () => {
  await start('exec setpriv --bounding-set -dac_override,-dac_read_search');
  fs.writeFileSync(join(home, 'mine'), 'old', { mode: 0o444 });
  await kernels.appendFile(kernel, 'mine', 'new');
  expect(fs.readFileSync(join(home, 'mine'), 'utf8')).toBe('old');
});
