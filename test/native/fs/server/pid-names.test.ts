/** Tests the claims to names such as /tmp/part.$$, with one real file server for each of two nodes. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { eventually } from '../../../fixtures/eventually.ts';
import { findFile, type FuseKernel, startFuseKernel } from '../../../fixtures/fuse-kernel-model.ts';
import * as fuse from '../../../fixtures/fuse-protocol.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';
import { findNativeProgram } from '../../program.ts';

const { encodeNames, encodeStruct, opcodes } = fuse;
const { EBUSY, EIO } = constants.errno;
const { O_CREAT, O_TRUNC, O_WRONLY } = fs.constants;
/** Close to the kernel's limit, so that no local process is likely to have this ID. */
const PID = 4_194_000;
const NAME = `part.${PID}`;

let home: string;
let first: FuseKernel;
let second: FuseKernel;

beforeEach(async ({ skip }) => {
  home = createTemporaryDirectory();
  skip(!/^(\/var)?\/tmp\//.test(home), 'TMPDIR is in neither /tmp nor /var/tmp');
  [first, second] = await Promise.all([startNode(), startNode()]);
});

async function startNode(): Promise<FuseKernel> {
  const directory = createTemporaryDirectory();
  const kernel = await startFuseKernel(findNativeProgram('dsh-files'), { home, directory });
  onTestFinished(() => kernel.node.close());
  await kernel.node.sendControlCommand('begin 1');
  kernel.node.command = 1;
  return kernel;
}

const findId = async (kernel: FuseKernel, path: string): Promise<bigint> =>
  (await findFile(kernel, path))!.nodeId;

/** For each way to change a name in the home directory: the inode that it addresses, and its arguments. */
const requests = {
  create: (name) => ['', encodeStruct(O_WRONLY | O_CREAT, 0o644, 0, 0), encodeNames(name)],
  mkdir: (name) => ['', encodeStruct(0o755, 0), encodeNames(name)],
  mknod: (name) => ['', encodeStruct(0o10644, 0, 0, 0), encodeNames(name)],
  symlink: (name) => ['', encodeNames(name, 'target')],
  link: (name, { other }) => ['', encodeStruct(other), encodeNames(name)],
  rename: (name, { top }) => ['', encodeStruct(top), encodeNames('other', name)],
  unlink: (name) => ['', encodeNames(name)],
  rmdir: (name) => ['', encodeNames(name)],
  open: (name) => [name, fuse.encodeOpenRequest(O_WRONLY | O_TRUNC)],
  setattr: (name) => [name, encodeStruct(8), Buffer.alloc(84)],
  setxattr: (name) => [name, encodeStruct(1, 0), encodeNames('user.a'), Buffer.from('b')],
} satisfies Record<
  string,
  (name: string, ids: { top: bigint; other: bigint }) => [string, ...Buffer[]]
>;
type Change = keyof typeof requests;

/** Makes a request as a process with these ancestors, and returns its errno value. */
async function change(
  kernel: FuseKernel,
  kind: Change,
  name: string,
  lineage = [PID],
  directory = '',
): Promise<number> {
  fs.writeFileSync(join(home, 'other'), '', { flag: 'a' });
  const ids = { top: kernel.home.nodeId, other: await findId(kernel, 'other') };
  const [path, ...parts] = requests[kind](name, ids);
  const body = Buffer.concat([...parts, encodeStruct(...lineage)]);
  const id = await findId(kernel, `${directory}/${path}`);
  return (await kernel.node.request(opcodes[kind], id, body)).error;
}

const listFailures = ({ node }: FuseKernel): string[] =>
  node.events.filter((each) => each.startsWith('failure'));

/** Starts an idle local process, and returns its ID. */
async function startLocalProcess(): Promise<number> {
  const child = spawn('sleep', ['1000']);
  onTestFinished(() => void child.kill());
  await once(child, 'spawn');
  return child.pid!;
}

test.for(Object.keys(requests) as Change[])('refuses %s by the second node', async (kind) => {
  expect(await change(first, 'create', NAME)).toBe(0);
  fs.writeFileSync(join(home, NAME), 'data');
  expect(await change(second, kind, NAME, [PID + 1, PID])).toBe(EBUSY);
  expect(await change(second, 'mkdir', 'unrelated')).toBe(EIO);
  expect(fs.readFileSync(join(home, NAME), 'utf8')).toBe('data');
  await eventually(() =>
    expect(listFailures(second)).toEqual([
      expect.stringMatching(`^failure 1 ${home}/${NAME} .* ${PID} .*mktemp.*--node-dir /tmp$`),
    ]),
  );
  expect(await change(first, 'open', NAME)).toBe(0);
  expect(listFailures(first)).toEqual([]);
});

test.for(['mkdir', 'mknod', 'symlink', 'link', 'rename'] as const)('%s claims', async (kind) => {
  expect(await change(first, kind, NAME)).toBe(0);
  expect(await change(second, 'unlink', NAME)).toBe(EBUSY);
});

test('the claim of a directory covers the names in it', async () => {
  await change(first, 'mkdir', NAME);
  expect(await change(second, 'create', 'data', [PID], NAME)).toBe(EBUSY);
});

test.for([
  ['another process', NAME, [PID + 1]],
  ['a longer run of digits', `part.${PID}0`, [PID]],
  ['a fixed name', 'log', [PID]],
] as const)('two nodes can share a name with %s', async ([, name, lineage]) => {
  await change(first, 'create', name);
  expect(await change(second, 'open', name, [...lineage])).toBe(0);
});

test.for<[string, () => Promise<unknown>]>([
  ['its removal', () => change(first, 'unlink', NAME)],
  ['its removal by another process', () => change(first, 'unlink', NAME, [PID + 1])],
  ['the end of the command', () => first.node.sendControlCommand('end 1 now')],
  [
    'a local removal',
    () => fs.promises.rm(join(home, NAME)).then(() => first.node.sendControlCommand('sync')),
  ],
  [
    'a crash',
    () => {
      first.node.close();
      return first.node.exited;
    },
  ],
])('a claim ends with %s', async ([, end]) => {
  await change(first, 'create', NAME);
  await end();
  expect(await change(second, 'rename', NAME)).toBe(0);
});

test('a remote command fails if a local process has the name, and also if that comes later', async () => {
  const pid = await startLocalProcess();
  fs.writeFileSync(join(home, `early.${pid}`), 'local');
  expect(await change(first, 'open', `early.${pid}`, [pid])).toBe(EBUSY);

  expect(await change(second, 'create', `late.${pid}`, [pid])).toBe(0);
  fs.writeFileSync(join(home, `late.${pid}`), 'local');
  expect(await change(second, 'unlink', `late.${pid}`, [pid])).toBe(EIO);
  await eventually(() => expect(listFailures(second)).toHaveLength(1));
});

test('a name that a local process has taken over stays its own after the remote command has failed', async () => {
  const pid = await startLocalProcess();
  await change(first, 'create', `part.${pid}`, [pid]);
  fs.writeFileSync(join(home, `part.${pid}`), 'local');
  await eventually(() => expect(listFailures(first)).toHaveLength(1));
  await first.node.sendControlCommand('end 1 now');
  expect(await change(second, 'open', `part.${pid}`, [pid])).toBe(EBUSY);
});

test("a finished command's file is not taken for that of an unrelated local process", async () => {
  const pid = await startLocalProcess();
  await change(first, 'create', `part.${pid}`, [pid]);
  await first.node.sendControlCommand('end 1 now');
  expect(await change(second, 'open', `part.${pid}`, [pid])).toBe(0);
});

test('a file that a finished command has left is a local one again after a local change', async () => {
  const pid = await startLocalProcess();
  const path = join(home, `part.${pid}`);
  await change(first, 'create', `part.${pid}`, [pid]);
  await first.node.sendControlCommand('end 1 now');
  // An idle file server handles events late.
  process.kill(first.node.pid, 'SIGSTOP');
  const endMs = Date.now();
  await eventually(() => {
    fs.writeFileSync(path, 'local');
    expect(fs.statSync(path).ctimeMs).toBeGreaterThan(endMs + 1);
  });
  expect(await change(second, 'open', `part.${pid}`, [pid])).toBe(EBUSY);
});

test('a command with too many names gets one notice, and keeps its first claims', async () => {
  for (let index = 0; index < 1030; index += 1) await change(first, 'symlink', `${NAME}-${index}`);
  expect(await change(second, 'unlink', `${NAME}-0`)).toBe(EBUSY);
  await eventually(() => expect(first.node.events).toEqual([expect.stringContaining('too many')]));
});
