/** Tests the file server's journals together with the agent's rollback, without a kernel. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import * as fc from 'fast-check';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import type { FileEvent } from '../../../../src/agent/filesystem/session/file-server-process.ts';
import { type Journal, parseJournal } from '../../../../src/agent/filesystem/session/journal.ts';
import { rollBack } from '../../../../src/agent/recipes/rollback.ts';
import * as fuse from '../../../fixtures/fuse-protocol.ts';
import { type MaliciousNode, startMaliciousNode } from '../../../fixtures/malicious-node.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';
import { findNativeProgram } from '../../program.ts';

const { encodeNames, encodeStruct, opcodes } = fuse;
const { O_APPEND, O_RDWR, O_TRUNC } = fs.constants;
const [FATTR_MODE, FATTR_SIZE, FATTR_MTIME] = [1, 8, 32];
const [FUSE_FALLOCATE, FUSE_TMPFILE, RENAME_EXCHANGE] = [43, 51, 2];
const program = findNativeProgram('dsh-files');
let remote: MaliciousNode;
let root: string;
let lastCommand = 0;

beforeAll(async () => {
  remote = await startMaliciousNode(program, createTemporaryDirectory());
});
afterAll(() => remote.node.close());
beforeEach(begin);

/** Begins a command with a journal, in a new directory that has the files `old` and `dir/old`. */
async function begin(): Promise<void> {
  root = fs.mkdtempSync(join(remote.home, 'work/'));
  fs.mkdirSync(join(root, 'dir'));
  for (const path of ['old', 'dir/old']) {
    fs.writeFileSync(join(root, path), 'content');
    fs.utimesSync(join(root, path), 1, 1000.5);
  }
  lastCommand += 1;
  remote.node.command = lastCommand;
  await remote.node.sendControlCommand(`begin ${lastCommand} 0 journal`);
}

async function fence(): Promise<Journal> {
  await remote.node.sendControlCommand(`fence ${lastCommand}`);
  await remote.node.sendControlCommand(`end ${lastCommand}`);
  return takeJournal(remote);
}

function takeJournal({ node }: MaliciousNode): Journal {
  const events = node.events.splice(0).map((line) => /^(\S+) \d+ (.*)$/.exec(line)!);
  return parseJournal(events.map(([, kind, message]) => ({ kind, message }) as FileEvent));
}

/** Fences the command and rolls it back. Returns the obstacle, if any. */
async function undo({
  written = [''],
  read = [''],
  mentioned = [''],
} = {}): Promise<string | undefined> {
  const journal = await fence();
  if (!journal.ok) return journal.reason;
  const writtenPaths = new Set(written.map((path) => join(root, path)));
  const readPaths = new Set(read.map((path) => join(root, path)));
  const recipePaths = mentioned.map((path) => join(root, path));
  return rollBack(journal.value, async () => ({ writtenPaths, readPaths, recipePaths })).then(
    () => undefined,
    (error: Error) => error.message,
  );
}

/** Describes every file below the root. A restored file has another inode and ctime. */
function snapshot(directory = root): object[] {
  return fs.readdirSync(directory).flatMap((name) => {
    const path = join(directory, name);
    const status = fs.lstatSync(path, { bigint: true });
    const { ino, mode, nlink, mtimeNs } = status;
    if (status.isDirectory()) return [{ path, ino, mode }, ...snapshot(path)];
    return [
      { path, mode, nlink, mtimeNs, content: status.isFile() && fs.readFileSync(path, 'hex') },
    ];
  });
}

const find = (path: string): Promise<bigint> => remote.lookUpPath(join(root, path));

/** Sends a request, and rejects if it fails. */
async function send(opcode: number, file: bigint, ...parts: Buffer[]): Promise<Buffer> {
  const { error, body } = await remote.node.request(opcode, file, Buffer.concat(parts));
  if (error !== 0) throw new Error(`error ${error}`);
  return body;
}

const nameOf = (path: string): Buffer => encodeNames(path.split('/').at(-1)!);

async function sendToParent(opcode: number, path: string, head: Buffer, ...tail: Buffer[]) {
  // The kernel knows every file whose name it changes.
  await find(path).catch(() => {});
  return send(opcode, await find(`${path}/..`), head, nameOf(path), ...tail);
}

async function withHandle(
  path: string,
  flags: number,
  use: (file: bigint, handle: bigint) => unknown,
): Promise<void> {
  const file = await find(path);
  const handle = (await send(opcodes.open, file, fuse.encodeOpenRequest(flags))).readBigUInt64LE(0);
  await use(file, handle);
  await send(opcodes.flush, file, encodeStruct(handle, 0, 0, 0n));
  remote.node.post(opcodes.release, file, encodeStruct(handle, 0, 0, 0n));
}

async function setAttributes(path: string, valid: number): Promise<unknown> {
  const body = encodeStruct(valid, 0, 0n, 2n, 0n, 0n, 9n, 0n, 0, 0, 0, 0o750, 0, 0, 0, 0);
  return send(opcodes.setattr, await find(path), body);
}

async function rename(from: string, to: string, flags: number): Promise<unknown> {
  await find(to).catch(() => {});
  return sendToParent(
    opcodes.rename2,
    from,
    encodeStruct(await find(`${to}/..`), flags, 0),
    nameOf(to),
  );
}

const write = (flags: number) => (path: string) =>
  withHandle(path, O_RDWR, (file, handle) =>
    remote.node.post(opcodes.write, file, fuse.encodeWriteBehind(handle, 0, 'text', flags)),
  );

const creations = {
  create: (path: string) => sendToParent(opcodes.create, path, encodeStruct(O_RDWR, 0o644, 0, 0)),
  mkdir: (path: string) => sendToParent(opcodes.mkdir, path, encodeStruct(0o755, 0)),
  mkfifo: (path: string) => sendToParent(opcodes.mknod, path, encodeStruct(0o10644, 0, 0, 0)),
  symlink: (path: string) =>
    sendToParent(opcodes.symlink, path, encodeStruct(), encodeNames('old')),
  async linkTemporary(path: string) {
    const body = await send(FUSE_TMPFILE, await find('.'), encodeStruct(O_RDWR, 0o644, 0, 0));
    return sendToParent(opcodes.link, path, body.subarray(0, 8));
  },
};

/** The ways to change the file at `path`. Some also give it the name `other`. */
const changes = {
  write: write(0),
  append: write(O_APPEND),
  openTruncating: (path: string) => withHandle(path, O_RDWR | O_TRUNC, () => {}),
  allocate: (path: string) =>
    withHandle(path, O_RDWR, (file, handle) =>
      send(FUSE_FALLOCATE, file, encodeStruct(handle, 0n, 99n, 0, 0)),
    ),
  truncate: (path: string) => setAttributes(path, FATTR_SIZE),
  chmod: (path: string) => setAttributes(path, FATTR_MODE),
  touch: (path: string) => setAttributes(path, FATTR_MTIME),
  setxattr: async (path: string) =>
    send(opcodes.setxattr, await find(path), encodeStruct(1, 0), encodeNames('user.a', '')),
  unlink: (path: string) => sendToParent(opcodes.unlink, path, encodeStruct()),
  link: async (path: string, other: string) =>
    sendToParent(opcodes.link, other, encodeStruct(await find(path))),
  rename: (path: string, other: string) => rename(path, other, 0),
};

const operations = {
  ...creations,
  ...changes,
  rmdir: (path: string) => sendToParent(opcodes.rmdir, path, encodeStruct()),
  exchange: (path: string, other: string) => rename(path, other, RENAME_EXCHANGE),
};

/** Runs random operations on `paths`, most of which fail, and returns the result of the rollback. */
function checkRandomCommands(paths: readonly string[], check: (obstacle?: string) => void) {
  const names = [...Object.keys(operations), 'mkdir', 'create', 'rename', 'link'];
  const path = fc.constantFrom(...paths);
  const step = fc.tuple(fc.constantFrom(...(names as (keyof typeof operations)[])), path, path);
  const property = fc.property(fc.array(step, { maxLength: 40, size: 'max' }), async (steps) => {
    await begin();
    const before = snapshot();
    for (const [name, one, other] of steps) await operations[name](one, other).catch(() => {});
    const after = snapshot();
    const obstacle = await undo();
    check(obstacle);
    expect(snapshot()).toEqual(obstacle === undefined ? before : after);
  });
  return fc.assert(property, { numRuns: Number(process.env['DSH_FILES_SEEDS'] ?? 100) / 4 });
}

test('a command that changes only its own files is always rolled back', {
  tags: ['slow'],
}, async () => {
  await checkRandomCommands(['a', 'ab', 'a/b', 'ab/b', 'dir/a'], (obstacle) =>
    expect(obstacle).toBeUndefined(),
  );
});

test('a rollback restores the tree exactly, or removes nothing', { tags: ['slow'] }, async () => {
  await checkRandomCommands(
    ['a', 'b', 'a/b', 'dir', 'dir/a', 'old'],
    (obstacle = 'did not create') => expect(obstacle).toContain('did not create'),
  );
});

test.for(['write', 'append', 'allocate', 'setxattr', 'link'] as const)(
  '%s of an existing file is an obstacle',
  async (name) => {
    await changes[name]('old', 'new').catch(() => {});
    expect(await undo()).toContain(`${root}/old, which it did not create`);
  },
);

test('opening a file or failing to remove it is no obstacle', async () => {
  await withHandle('old', O_RDWR, () => {});
  await expect(operations.rmdir('dir')).rejects.toThrow('error');
  expect(await undo()).toBeUndefined();
});

test.for(['openTruncating', 'truncate', 'chmod', 'touch', 'unlink', 'rename'] as const)(
  '%s of an existing file is undone',
  async (name) => {
    fs.writeFileSync(join(root, 'old'), 'long text'.repeat(1000));
    fs.utimesSync(join(root, 'old'), 1, 2);
    const before = snapshot();
    await changes[name]('old', 'dir/old');
    expect(await undo()).toBeUndefined();
    expect(snapshot()).toEqual(before);
  },
);

test.for([
  ['is large', (path: string) => fs.truncateSync(path, 5_000_000)],
  ['has another link', (path: string) => fs.linkSync(path, `${path}.link`)],
] as const)('replacing a file that %s is an obstacle', async ([, prepare]) => {
  prepare(join(root, 'old'));
  await changes.openTruncating('old');
  expect(await undo()).toContain(`${root}/old, which it did not create`);
});

test('a backup is not restored over a new file, or into another directory', async () => {
  await changes.unlink('old');
  fs.writeFileSync(join(root, 'old'), 'newer');
  expect(await undo()).toBe(`another process has changed ${root}/old`);
  await begin();
  await changes.unlink('dir/old');
  fs.renameSync(join(root, 'dir'), join(root, 'moved'));
  fs.symlinkSync(remote.home, join(root, 'dir'));
  expect(await undo()).toBe(`another process has moved or removed ${root}/dir/old`);
});

test('an original is kept and named if it cannot get its name back', async () => {
  await changes.unlink('old');
  await creations.mkdir('old');
  const journal = await fence();
  if (!journal.ok) throw new Error(journal.reason);
  const users = { writtenPaths: new Set<string>(), readPaths: new Set<string>(), recipePaths: [] };
  const rollback = rollBack(journal.value, async () => users).catch(
    (error: Error) => error.message,
  );
  // Staging takes several more turns of the event loop after its file has appeared.
  while (!fs.readdirSync(root).some((name) => name.startsWith('.dsh'))) await setImmediate();
  fs.writeFileSync(join(root, 'old/late'), '');
  const [, name] = /the original \S+old is now (\S+)\)/.exec(String(await rollback))!;
  expect(fs.readFileSync(join(root, name!), 'utf8')).toBe('content');
});

const interferences = {
  appends: (path: string) => fs.appendFileSync(path, 'more'),
  links: (path: string) => fs.linkSync(path, `${path}.link`),
  moves: (path: string) => fs.renameSync(path, `${path}.moved`),
  replaces: (path: string) => fs.renameSync(join(root, 'old'), path),
};

test.for(Object.entries(interferences))(
  'nothing is removed if another process %s',
  async ([, interfere]) => {
    await creations.create('log');
    await creations.create('object');
    // Timestamps may be as coarse as the kernel's tick.
    const { ctimeMs } = fs.statSync(join(root, 'log'));
    await expect.poll(() => Date.now() - ctimeMs, { interval: 5 }).toBeGreaterThan(20);
    interfere(join(root, 'log'));
    const before = snapshot();
    expect(await undo()).toMatch(/^another process has .*\/log$/);
    expect(snapshot()).toEqual(before);
  },
);

test("the command's later write does not hide that of another process", async () => {
  await creations.create('log');
  fs.appendFileSync(join(root, 'log'), 'more');
  await changes.append('log');
  expect(await undo()).toBe(`another process has changed ${root}/log`);
});

test.each(['written', 'read'])('a file %s by another process is an obstacle', async (use) => {
  await creations.create('log');
  expect(await undo({ [use]: ['log'] })).toBe(`another process is using ${root}/log`);
});

test('a directory stays if other commands use it', async () => {
  for (const path of ['filled', 'filled/sub', 'named', 'unused']) await creations.mkdir(path);
  for (const path of ['filled/sub/a.o', 'named/a.o']) await creations.create(path);
  fs.writeFileSync(join(root, 'filled/sub/b.o'), '');
  expect(await undo({ mentioned: ['named/b.o', 'unused.o'] })).toBeUndefined();
  expect(fs.readdirSync(root, { recursive: true }).join(' ')).toBe(
    'dir filled named old dir/old filled/sub filled/sub/b.o',
  );
});

test('a renamed directory cannot stay, because the rerun would move its own into it', async () => {
  await creations.mkdir('temporary');
  await changes.rename('temporary', 'final');
  expect(await undo({ mentioned: ['final/a'] })).toBe(`another process is using ${root}/final`);
});

test('a change by a process that belongs to no command is an obstacle', async () => {
  remote.node.command = 0;
  await changes.append('old');
  expect(await undo()).toContain('background process');
});

test('names need not be text', async () => {
  const name = Buffer.from('a\n\xff \0', 'latin1');
  const before = snapshot();
  await send(opcodes.mkdir, await find('.'), encodeStruct(0o755, 0), name);
  expect(await undo()).toBeUndefined();
  expect(snapshot()).toEqual(before);
});

test('the journal has a size limit', async () => {
  let path = '.';
  for (let depth = 0; depth < 14; depth += 1) {
    path += `/${'d'.repeat(250)}`;
    await creations.mkdir(path);
  }
  const directory = await find(path);
  const names = Array.from({ length: 1200 }, (_, index) => encodeNames(`${index}`));
  await Promise.all(names.map((name) => send(opcodes.symlink, directory, name, name)));
  expect(await undo()).toContain('more files than');
});

test('the file server reports its journals when the node disconnects', async () => {
  const { node, home, lookUpPath } = await startMaliciousNode(program, createTemporaryDirectory());
  await node.sendControlCommand('begin 1 0 journal');
  node.command = 1;
  const request = Buffer.concat([encodeStruct(0o755, 0), encodeNames('new')]);
  await node.request(opcodes.mkdir, await lookUpPath(home), request);
  node.socket.destroy();
  await node.exited;
  expect(takeJournal({ ...remote, node })).toMatchObject({
    value: { created: [{ path: join(home, 'new') }] },
  });
});
