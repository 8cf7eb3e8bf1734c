/** Tests that a fenced command changes nothing, whatever the state of the connection and the disk. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { shellQuote } from '../../../../tools/lab/configuration.ts';
import { eventually } from '../../../fixtures/eventually.ts';
import type { FsClient } from '../../../fixtures/fs-client.ts';
import { findFile, type FuseKernel, startFuseKernel } from '../../../fixtures/fuse-kernel-model.ts';
import * as fuse from '../../../fixtures/fuse-protocol.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';
import { findNativeProgram } from '../../program.ts';

const { encodeNames, encodeStruct, opcodes } = fuse;
const { EIO } = constants.errno;
const { O_CREAT, O_RDONLY, O_RDWR, O_TRUNC, O_WRONLY } = fs.constants;
const DIRECTORY_FLOCK_IOCTL = 0xd501;
const DAEMON_BIT = 2 ** 31;
const program = findNativeProgram('dsh-files');
let kernel: FuseKernel;
let node: FsClient;
let home: string;

interface OpenFile {
  readonly id: bigint;
  readonly handle: bigint;
}

/** Starts the file server behind a shell command prefix, and makes requests as command 1. */
async function start(wrapper = 'exec', clientPid = 0): Promise<void> {
  const directory = createTemporaryDirectory();
  home = join(directory, 'home');
  fs.mkdirSync(home);
  const script = join(directory, 'start');
  fs.writeFileSync(script, `#!/bin/sh\n${wrapper} ${shellQuote(program)} "$@"\n`, { mode: 0o755 });
  kernel = await startFuseKernel(script, { home, directory });
  node = kernel.node;
  await node.sendControlCommand(`begin 1 ${clientPid}`);
  await node.sendControlCommand('begin 2');
  node.command = 1;
}
afterEach(async () => {
  node.close();
  await node.exited;
});

async function open(name: string, content = 'old'): Promise<OpenFile> {
  fs.writeFileSync(join(home, name), content, { mode: 0o755 });
  const id = (await findFile(kernel, name))!.nodeId;
  const { body } = await node.request(opcodes.open, id, fuse.encodeOpenRequest(O_RDWR));
  return { id, handle: body.readBigUInt64LE(0) };
}

/** Sends an acknowledged write, and waits until the file server has handled it. */
async function write({ id, handle }: OpenFile, text: string): Promise<void> {
  node.post(opcodes.write, id, fuse.encodeWriteBehind(handle, 0, text));
  await node.request(opcodes.getattr, id, encodeStruct(0n, 0n));
}

async function lock({ id, handle }: OpenFile, opcode: number = opcodes.setlk): Promise<number> {
  const exclusiveFlock = encodeStruct(handle, handle, 0n, 2n ** 63n - 1n, 1, 0, 1, 0);
  return (await node.request(opcode, id, exclusiveFlock)).error;
}

async function makeDirectory(name: string): Promise<number> {
  const request = Buffer.concat([encodeStruct(0o755, 0), encodeNames(name)]);
  return (await node.request(opcodes.mkdir, kernel.home.nodeId, request)).error;
}

const read = (name: string): string => fs.readFileSync(join(home, name), 'utf8');
const isLocked = (name: string): boolean =>
  spawnSync('flock', ['-n', join(home, name), 'true']).status !== 0;

test.for(['running', 'ended'])(
  'refuses each change of a fenced command that is %s',
  async (state) => {
    await start();
    const file = await open('file');
    await makeDirectory('directory');
    await node.sendControlCommand('fence 1');
    if (state === 'ended') await node.sendControlCommand('end 1');
    const top = kernel.home.nodeId;
    const changes: [keyof typeof opcodes, bigint, ...Buffer[]][] = [
      ['open', file.id, fuse.encodeOpenRequest(O_WRONLY)],
      ['open', file.id, fuse.encodeOpenRequest(O_RDONLY | O_TRUNC)],
      ['write', file.id, encodeStruct(file.handle, 0n, 3, 0, 0n, 0, 0), Buffer.from('new')],
      ['setattr', file.id, encodeStruct(8), Buffer.alloc(84)],
      ['fallocate', file.id, encodeStruct(file.handle, 0n, 100n, 0, 0)],
      ['fsync', file.id, encodeStruct(file.handle, 0, 0)],
      ['setxattr', file.id, encodeStruct(1, 0), encodeNames('user.a'), Buffer.from('b')],
      ['create', top, encodeStruct(O_WRONLY | O_CREAT, 0o644, 0, 0), encodeNames('new')],
      ['mkdir', top, encodeStruct(0o755, 0), encodeNames('new')],
      ['symlink', top, encodeNames('new', 'file')],
      ['link', top, encodeStruct(file.id), encodeNames('new')],
      ['rename', top, encodeStruct(top), encodeNames('file', 'new')],
      ['unlink', top, encodeNames('file')],
      ['rmdir', top, encodeNames('directory')],
    ];
    for (const [name, id, ...parts] of changes) {
      expect((await node.request(opcodes[name], id, Buffer.concat(parts))).error, name).toBe(EIO);
    }
    await write(file, 'new');
    expect(await lock(file)).toBe(EIO);
    expect([fs.readdirSync(home), read('file')]).toEqual([['directory', 'file'], 'old']);
    node.command = 2;
    expect(await makeDirectory('other')).toBe(0);
  },
);

test('closes files and releases locks while the node reads nothing', async () => {
  await start();
  const script = await open('script', '#!/bin/sh\n');
  const large = await open('large', 'x'.repeat(2 ** 20));
  await lock(script);
  await node.request(
    opcodes.ioctl,
    kernel.home.nodeId,
    encodeStruct(7n, 0, DIRECTORY_FLOCK_IOCTL, 2n, 0, 0),
  );
  expect([isLocked('script'), isLocked('.')]).toEqual([true, true]);
  const readBytes = (): number =>
    Number(/rchar: (\d+)/.exec(fs.readFileSync(`/proc/${node.pid}/io`, 'utf8'))![1]);
  // The worker stops once 64 MiB are unsent, so it cannot reach the write before the fence.
  const congestedAtBytes = readBytes() + 64 * 2 ** 20;
  node.socket.pause();
  for (let i = 0; i < 100; i += 1) {
    node.post(opcodes.read, large.id, encodeStruct(0n, 0n, 2 ** 20, 0, 0n, 0n));
  }
  node.post(opcodes.write, large.id, fuse.encodeWriteBehind(large.handle, 0, 'queued'));
  await eventually(() => expect(readBytes()).toBeGreaterThan(congestedAtBytes));
  fs.writeFileSync(join(home, 'script'), '#!/bin/sh\n\n');
  void node.sendControlCommand('sync');
  await node.sendControlCommand('fence 1');
  expect([isLocked('script'), isLocked('.')]).toEqual([false, false]);
  expect(spawnSync(join(home, 'script')).status).toBe(0);
  expect(node.events.toSorted()).toEqual([
    `open-file 1 ${home}/large`,
    `open-file 1 ${home}/script`,
  ]);
  node.socket.resume();
  await node.request(opcodes.getattr, large.id, encodeStruct(0n, 0n));
  expect(read('large').slice(0, 6)).toBe('xxxxxx');
});

test('fails a blocked lock request, and leaves the locks of other commands alone', async () => {
  await start();
  node.command = 2;
  const holder = await open('file');
  await lock(holder);
  node.command = 1;
  const blocked = lock(await open('file'), opcodes.setlkw);
  await makeDirectory('after');
  await node.sendControlCommand('fence 1');
  expect([await blocked, isLocked('file')]).toEqual([EIO, true]);
});

test.for(['', ' keep'])('a daemon can use an inherited handle after `fence 1%s`', async (mode) => {
  await start();
  const log = await open('log');
  await lock(log);
  await node.sendControlCommand(`fence 1${mode}`);
  await node.sendControlCommand('end 1');
  fs.renameSync(join(home, 'log'), join(home, 'rotated'));
  node.command = 0;
  await write(log, 'new');
  expect([read('rotated'), isLocked('rotated')]).toEqual(['new', mode !== '']);
});

test.for([
  ['', EIO],
  [' keep', 0],
] as const)('after `fence 1%s`, a daemon of the command gets error %i', async ([mode, error]) => {
  await start();
  await node.sendControlCommand(`fence 1${mode}`);
  await node.sendControlCommand('end 1');
  expect(await makeDirectory('leftover')).toBe(EIO);
  node.command = 1 + DAEMON_BIT;
  expect(await makeDirectory('daemon')).toBe(error);
});

test('responds only after a change in progress has finished', { tags: ['strace'] }, async () => {
  // mkdirat is held until strace is killed.
  await start('exec strace -D -f -o /dev/null -e inject=mkdirat:delay_enter=300000000');
  const results = Promise.all([makeDirectory('started'), makeDirectory('queued')]);
  const readStates = (): string[] =>
    fs
      .readdirSync(`/proc/${node.pid}/task`)
      .map((task) => fs.readFileSync(`/proc/${node.pid}/task/${task}/syscall`, 'utf8'));
  // The third argument of mkdirat is the mode.
  await eventually(() => expect(readStates().join('')).toMatch(/^\d+ \w+ \w+ 0x1ed /m));
  const listing = node.sendControlCommand('fence 1').then(() => fs.readdirSync(home));
  // Control commands are handled in order, so the fence is up when this one is acknowledged.
  await node.sendControlCommand('begin 3');
  const status = fs.readFileSync(`/proc/${node.pid}/status`, 'utf8');
  process.kill(Number(/^TracerPid:\s*([1-9]\d*)/m.exec(status)![1]), 'SIGKILL');
  expect(await listing).toEqual(['started']);
  expect(await results).toEqual([0, EIO]);
});

test('refuses changes once the client has been killed, but not after a normal exit', async () => {
  const client = spawn('sleep', ['100']);
  await start('exec', client.pid);
  await node.sendControlCommand(`begin 3 ${client.pid}`);
  await node.sendControlCommand('end 3');
  expect(await makeDirectory('before')).toBe(0);
  client.kill('SIGKILL');
  await once(client, 'exit');
  expect(await makeDirectory('after')).toBe(EIO);
  node.command = 3;
  expect(await makeDirectory('leftover')).toBe(0);
});

test('names the open files when the node disconnects', async () => {
  await start();
  await open('file');
  node.socket.end();
  await eventually(() => expect(node.events).toEqual([`open-file 1 ${home}/file`]));
});
