/** What `dsh-files serve` does with little: few descriptors, and a user who may not do everything. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { shellQuote } from '../../../../tools/lab/configuration.ts';
import * as kernels from '../../../fixtures/fuse-kernel-model.ts';
import { fields, names, opcodes } from '../../../fixtures/fuse-protocol.ts';
import { createTemporaryFolder } from '../../../fixtures/temporary-directory.ts';
import { makeUsual } from '../../program.ts';

const MIB = 1_048_576;
const program = makeUsual('dsh-files');
let kernel: kernels.NodeKernel;
let home: string;

/** @param words what starts the server. */
async function start(words: string): Promise<void> {
  const folder = createTemporaryFolder();
  home = join(folder, 'home');
  fs.mkdirSync(home);
  const starter = join(folder, 'start');
  fs.writeFileSync(starter, `#!/bin/sh\n${words} ${shellQuote(program)} "$@"\n`, { mode: 0o755 });
  kernel = await kernels.startNodeKernel(starter, { home, folder });
}
afterEach(async () => {
  kernel.node.close();
  await kernel.node.ended;
});

test('more files and directories are used than may be open', async () => {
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

test('who makes a file owns it, also if root has started dsh', { tags: ['root'] }, async () => {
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

test('many files are written to the disk at a time', async () => {
  await start('exec');
  await kernels.writeFile(kernel, 'file', 'text');
  const { number } = (await kernels.findFile(kernel, 'file'))!;
  const answers = await Promise.all(
    Array.from({ length: 200 }, () => kernel.node.ask(opcodes.synchronize, number, fields(0n, 0n))),
  );
  expect(new Set(answers.map(({ error }) => error))).toEqual(new Set([0]));
});

test('the node need not ask for what it will need next', async () => {
  await start('exec');
  for (let i = 0; i < 100; i += 1) fs.writeFileSync(join(home, `${i}`), `text ${i}`);
  const { node } = kernel;
  const countRequests = async (work: () => Promise<unknown>): Promise<number> => {
    const forgetNothing = (): bigint => node.tell(opcodes.forget, 0n, fields(0n));
    const before = forgetNothing();
    await work();
    return Number(forgetNothing() - before) - 1;
  };
  await kernels.listDirectory(kernel, '');
  const listed = kernel.top.listed!.filter((name) => !name.startsWith('.'));
  const reads = await countRequests(async () => {
    for (const name of listed) await kernels.readFile(kernel, name);
  });
  expect(listed.length).toBe(100);
  expect(reads).toBeLessThan(10);
  expect(String((await kernels.findFile(kernel, '42'))?.content)).toBe('text 42');
  await kernels.writeFile(kernel, 'new', 'text');
  expect(await countRequests(() => kernels.askStatus(kernel, 'new'))).toBe(0);
  await kernels.removeFile(kernel, 'new');
  expect(await countRequests(() => kernels.findFile(kernel, 'new'))).toBe(0);
});

test('holes of files are known', async () => {
  await start('exec');
  const file = fs.openSync(join(home, 'sparse'), 'w');
  fs.writeSync(file, 'end', MIB);
  fs.closeSync(file);
  const { number } = (await kernels.findFile(kernel, 'sparse'))!;
  const SEEK_DATA = 3;
  const { body } = await kernel.node.ask(opcodes.seek, number, fields(0n, 0n, SEEK_DATA, 0));
  expect(Number(body.readBigUInt64LE(0))).toBe(MIB);
});

test('heartbeats continue while a slow disk handles queued requests', {
  tags: ['strace'],
}, async () => {
  // Each mkdir takes longer than the heartbeat interval. The delay is in microseconds.
  await start('exec strace -D -o /dev/null -e inject=mkdirat:delay_enter=1100000');
  const { node, top } = kernel;
  const heartbeatsAtReplies = new Set<number>();
  await Promise.all(
    ['a', 'b', 'c'].map((name) => {
      const request = Buffer.concat([fields(0o755, 0), names(name)]);
      return node.ask(opcodes.makeDirectory, top.number, request, () => {
        heartbeatsAtReplies.add(node.heartbeats);
      });
    }),
  );
  expect(heartbeatsAtReplies.size, 'a heartbeat separates every two replies').toBe(3);
});

/** A network file system whose server never answers. */
const mountDead = `exec unshare -m sh -c '
  mkdir "$3/dead" && exec 3<>/dev/fuse &&
  mount -i -t fuse.dead -o fd=3,rootmode=40000,user_id=0,group_id=0 dead "$3/dead" && exec "$@"' sh`;

test('a file server that hangs holds up nobody else', { tags: ['root', 'fuse'] }, async () => {
  await start(mountDead);
  const { node, top } = kernel;
  const answers: string[] = [];
  const asked = node.ask(opcodes.lookup, top.number, names('dead'), () => answers.push('dead'));
  await kernels.writeFile(kernel, 'file', 'text');
  await kernels.listDirectory(kernel, 'file');
  await kernels.readFile(kernel, 'file');
  expect(String((await kernels.findFile(kernel, 'file'))?.content)).toBe('text');
  expect(answers).toEqual([]);
  void asked;
});

// The made-up node says that root asks, as it does if this test is run by root.
test('a write-protected file stays as it is', { tags: ['root'] }, async () => {
  await start('exec setpriv --bounding-set -dac_override,-dac_read_search');
  fs.writeFileSync(join(home, 'mine'), 'old', { mode: 0o444 });
  await kernels.appendFile(kernel, 'mine', 'new');
  expect(fs.readFileSync(join(home, 'mine'), 'utf8')).toBe('old');
});
