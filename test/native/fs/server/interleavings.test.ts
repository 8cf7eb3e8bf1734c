/**
 * Tests cache coherence when a local change lands in the middle of a request. Such windows last
 * microseconds, so random tests rarely hit them. Here, each change is tried before and after every
 * statx(2) that the file server makes for the request (breakpoints.c).
 *
 * @module-tag slow
 */
import { once } from 'node:events';
import * as fs from 'node:fs';
import { createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import * as kernels from '../../../fixtures/fuse-kernel-model.ts';
import { encodeStruct, opcodes } from '../../../fixtures/fuse-protocol.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';
import { buildNativeTarget, findNativeProgram } from '../../program.ts';
import { findStaleEntries, ignoreErrors } from './stale-entries.ts';

type Operation<T> = (path: string) => T;

const OLD_SECONDS = 1000;
const program = findNativeProgram('dsh-files-breakpoints', false);
beforeAll(() => buildNativeTarget('breakpoints'));
const tempDirectory = createTemporaryDirectory();
const home = join(tempDirectory, 'home');
let kernel: kernels.FuseKernel;
let onBreakpoint: (() => void) | undefined;
let treeCount = 0;

/** Each operation's name, and the name in the tree that both sides change. */
const remoteOperations: [string, string, Operation<Promise<unknown>>][] = [
  ['lookup', 'sub/file', (path) => kernels.statFile(kernel, path)],
  ['read', 'sub/file', (path) => kernels.readFile(kernel, path)],
  ['readdir', 'sub', (path) => kernels.listDirectory(kernel, path)],
  ['readdir', 'sub/file', (path) => kernels.listDirectory(kernel, dirname(path))],
  ['mkdir', 'new', (path) => kernels.makeDirectory(kernel, path)],
  ['create', 'new', (path) => kernels.writeFile(kernel, path, 'remote')],
  ['link', 'new', (path) => kernels.makeLink(kernel, join(path, '../file'), path)],
  ['rename', 'new', (path) => kernels.renameFile(kernel, join(path, '../file'), path)],
  ['rename', 'file', (path) => kernels.renameFile(kernel, path, join(path, '../new'))],
  ['rename', 'moved', (path) => kernels.renameFile(kernel, join(path, '../listed'), path)],
  ['overwrite', 'file', (path) => kernels.writeFile(kernel, path, 'remote')],
  ['append', 'file', (path) => kernels.appendFile(kernel, path, 'remote')],
  ['unlink', 'file', (path) => kernels.removeFile(kernel, path)],
  ['chmod', 'file', (path) => kernels.setMode(kernel, path, 0o775)],
  ['chmod', 'listed', (path) => kernels.setMode(kernel, path, 0o775)],
];

const localOperations: Record<string, Operation<void>> = {
  touch: (path) => fs.utimesSync(path, 1, 1),
  chmod: (path) => fs.chmodSync(path, 0o757),
  truncate: (path) => fs.truncateSync(path, 1),
  link: (path) => fs.linkSync(path, `${path}-link`),
  remove: (path) => fs.rmSync(path, { recursive: true }),
  rename: (path) => fs.renameSync(path, `${path}-renamed`),
  replace(path) {
    fs.writeFileSync(`${path}-next`, 'next');
    fs.renameSync(`${path}-next`, path);
  },
  writeKeepingTime(path) {
    fs.writeFileSync(fs.statSync(path).isDirectory() ? `${path}/added` : path, 'new');
    fs.utimesSync(path, OLD_SECONDS, OLD_SECONDS);
  },
};

beforeAll(async () => {
  const path = join(tempDirectory, 'breakpoints.sock');
  const server = createServer((socket) => {
    server.close();
    socket.on('error', () => {});
    socket.on('data', (bytes) => {
      onBreakpoint?.();
      socket.write(bytes);
    });
  });
  await once(server.listen(path), 'listening');
  vi.stubEnv('DSH_TEST_BREAKPOINTS', path);
  fs.mkdirSync(home);
  kernel = await kernels.startFuseKernel(program, { home, directory: tempDirectory });
});
afterAll(async () => {
  kernel.node.close();
  await kernel.node.exited;
});

test.for(remoteOperations)(
  'a remote %s hides no local change to "%s"',
  { timeout: 120_000 },
  async ([, name, runRemote]) => {
    const failures: string[] = [];
    for (const [change, runLocal] of Object.entries(localOperations)) {
      for (let breakpoint = 0; ; breakpoint += 1) {
        const staleEntries = await interleave(name, runRemote, runLocal, breakpoint);
        if (!staleEntries && breakpoint > 0) break;
        failures.push(...staleEntries!.map((each) => `${change} at ${breakpoint}: ${each}`));
      }
    }
    expect(failures).toEqual([]);
  },
);

/** Returns the stale entries, or undefined if the request has fewer breakpoints. */
async function interleave(
  name: string,
  runRemote: Operation<Promise<unknown>>,
  runLocal: Operation<void>,
  breakpoint: number,
): Promise<readonly string[] | undefined> {
  const tree = await createCachedTree();
  let count = 0;
  onBreakpoint = () => {
    const isReached = count === breakpoint;
    count += 1;
    if (isReached) ignoreErrors(() => runLocal(join(home, tree, name)));
  };
  await runRemote(join(tree, name));
  await kernel.node.sendControlCommand('sync');
  onBreakpoint = undefined;
  await kernel.node.sendControlCommand('sync');
  const staleEntries = findStaleEntries(await kernels.findFile(kernel, tree), join(home, tree));
  await kernels.evictFile(kernel, tree);
  return count > breakpoint ? staleEntries : undefined;
}

/** Creates a directory of which the node has cached everything but the content of `sub`. */
async function createCachedTree(): Promise<string> {
  const tree = String(treeCount);
  treeCount += 1;
  const inTree = (name: string): string => join(home, tree, name);
  for (const name of ['sub', 'listed']) fs.mkdirSync(inTree(name), { recursive: true });
  for (const name of ['file', 'sub/file']) fs.writeFileSync(inTree(name), 'old');
  for (const name of ['file', 'sub/file', 'sub', 'listed']) {
    fs.utimesSync(inTree(name), OLD_SECONDS, OLD_SECONDS);
  }
  // With a limit of no names, this only tells the file server that the node caches listings.
  kernel.node.post(
    opcodes.list,
    (await kernels.findFile(kernel, tree))!.nodeId,
    encodeStruct(0, 0),
  );
  await kernels.listDirectory(kernel, tree);
  await kernels.listDirectory(kernel, join(tree, 'listed'));
  await kernels.readFile(kernel, join(tree, 'file'));
  return tree;
}
