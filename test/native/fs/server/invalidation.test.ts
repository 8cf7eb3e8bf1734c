/**
 * Tests cache coherence: the remote kernel's caches must match the disk after concurrent local and
 * remote changes. The kernel is simulated, and the file server is the real one.
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createRandom, pick } from '../../../../tools/sim/random.ts';
import * as kernels from '../../../fixtures/fuse-kernel-model.ts';
import { testSeed } from '../../../fixtures/seed.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';
import { findNativeProgram } from '../../program.ts';
import { findStaleEntries, ignoreErrors } from './stale-entries.ts';

const SEEDS = Number(process.env['DSH_FILES_SEEDS'] ?? 100);
const ROUNDS = 20;
const NAMES = ['a', 'b', 'd', 'd/a', 'd/b', 'c', 'e', 'e/a'];
const program = findNativeProgram('dsh-files');
const tempDirectory = createTemporaryDirectory();
const home = join(tempDirectory, 'home');
let kernel: kernels.FuseKernel;

beforeAll(async () => {
  fs.mkdirSync(home);
  kernel = await kernels.startFuseKernel(program, { home, directory: tempDirectory });
});
afterAll(async () => {
  kernel.node.close();
  await kernel.node.exited;
});

test('the remote kernel never retains stale data after random concurrent changes', {
  tags: ['slow'],
  timeout: 60_000 + SEEDS * 1000,
}, async () => {
  for (let seed = testSeed; seed < testSeed + SEEDS; seed += 1) {
    const directory = String(seed);
    fs.mkdirSync(join(home, directory));
    const random = createRandom(seed, 'files');
    for (let round = 0; round < ROUNDS; round += 1) {
      const operations = await runConcurrentChanges(random, directory);
      await kernel.node.sendControlCommand('sync');
      const staleEntries = findStaleEntries(
        await kernels.findFile(kernel, directory),
        join(home, directory),
      );
      expect(staleEntries, `seed ${seed}, round ${round}: ${operations.join('; ')}`).toEqual([]);
    }
    await kernels.evictFile(kernel, directory);
    fs.rmSync(join(home, directory), { recursive: true });
  }
});

/** Runs random local and remote operations. Returns their descriptions, in starting order. */
async function runConcurrentChanges(
  random: () => number,
  directory: string,
): Promise<readonly string[]> {
  const operations: string[] = [];
  const running: Promise<void>[] = [];
  const names = NAMES.slice(0, 2 + random() * NAMES.length);
  const path = (): string => join(directory, pick(random, names));
  for (let count = 1 + random() * 8; count > 0; count -= 1) {
    const [from, to] = [path(), path()];
    const text = String(Math.floor(random() * 10)).repeat(1 + random() * 3);
    if (random() < 0.6) {
      const name = pick(random, Object.keys(remoteOperations) as (keyof typeof remoteOperations)[]);
      operations.push(`remote: ${name} ${from} ${to} ${text}`);
      running.push(remoteOperations[name](from, to, text));
    } else {
      const name = pick(random, Object.keys(localOperations) as (keyof typeof localOperations)[]);
      operations.push(`local: ${name} ${from} ${to} ${text}`);
      ignoreErrors(() => localOperations[name](join(home, from), join(home, to), text));
    }
    if (random() < 0.5) await setImmediate();
  }
  await Promise.all(running);
  if (random() < 0.2) await kernels.evictFile(kernel, path());
  return operations;
}

type Operation<T> = (from: string, to: string, text: string) => T;

const remoteOperations = {
  status: (from) => kernels.statFile(kernel, from),
  read: (from) => kernels.readFile(kernel, from),
  list: (from) => kernels.listDirectory(kernel, join(from, '..')),
  write: (from, _, text) => kernels.writeFile(kernel, from, text),
  append: (from, _, text) => kernels.appendFile(kernel, from, text),
  makeDirectory: (from) => kernels.makeDirectory(kernel, from),
  link: (from, to) => kernels.makeLink(kernel, from, to),
  rename: (from, to) => kernels.renameFile(kernel, from, to),
  remove: (from) => kernels.removeFile(kernel, from),
} satisfies Record<string, Operation<Promise<void>>>;

const localOperations = {
  write: (from, _, text) => fs.writeFileSync(from, text),
  append: (from, _, text) => fs.appendFileSync(from, text),
  setMode: (from, _, text) => fs.chmodSync(from, text.length > 1 ? 0o755 : 0o700),
  makeDirectory: (from) => fs.mkdirSync(from),
  // Link only in the top directory, because the server may miss a new link in a directory that it
  // does not watch (docs/internals/filesystem.md).
  link: (from, to) => fs.linkSync(from, to.replace(/[de]\/[ab]$/, 'c')),
  rename: (from, to) => fs.renameSync(from, to),
  remove: (from) => fs.rmSync(from, { recursive: true }),
} satisfies Record<string, Operation<void>>;
