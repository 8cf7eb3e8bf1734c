/**
 * What a node's kernel keeps of the caller's files is true, whatever changes here and there at the same
 * time. The kernel is made up, and the server is the real one.
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createRandom, pick } from '../../../../tools/sim/random.ts';
import type { KeptFile } from '../../../fixtures/fuse-cache-model.ts';
import * as kernels from '../../../fixtures/fuse-kernel-model.ts';
import { testSeed } from '../../../fixtures/seed.ts';
import { createTemporaryFolder } from '../../../fixtures/temporary-directory.ts';
import { makeUsual } from '../../program.ts';

const SEEDS = Number(process.env['DSH_FILES_SEEDS'] ?? 100);
const ROUNDS = 20;
const NAMES = ['a', 'b', 'd', 'd/a', 'd/b', 'c', 'e', 'e/a'];
const program = makeUsual('dsh-files');
const folder = createTemporaryFolder();
const home = join(folder, 'home');
let kernel: kernels.NodeKernel;

beforeAll(async () => {
  fs.mkdirSync(home);
  kernel = await kernels.startNodeKernel(program, { home, folder });
});
afterAll(async () => {
  kernel.node.close();
  await kernel.node.ended;
});

test('what the kernel keeps is true', { timeout: 60_000 + SEEDS * 1000 }, async () => {
  for (let seed = testSeed; seed < testSeed + SEEDS; seed += 1) {
    const directory = String(seed);
    fs.mkdirSync(join(home, directory));
    const random = createRandom(seed, 'files');
    for (let round = 0; round < ROUNDS; round += 1) {
      const done = await changeHereAndThere(random, directory);
      await kernel.node.order('settle');
      const wrong = compare(await kernels.findFile(kernel, directory), join(home, directory));
      expect(wrong, `seed ${seed}, round ${round}: ${done.join('; ')}`).toEqual([]);
    }
    await kernels.forgetFile(kernel, directory);
    fs.rmSync(join(home, directory), { recursive: true });
  }
});

/** Returns what was begun, in that order. */
async function changeHereAndThere(
  random: () => number,
  directory: string,
): Promise<readonly string[]> {
  const done: string[] = [];
  const running: Promise<void>[] = [];
  const names = NAMES.slice(0, 2 + random() * NAMES.length);
  const path = (): string => join(directory, pick(random, names));
  for (let count = 1 + random() * 8; count > 0; count -= 1) {
    const [from, to] = [path(), path()];
    const text = String(Math.floor(random() * 10)).repeat(1 + random() * 3);
    if (random() < 0.6) {
      const name = pick(random, Object.keys(there) as (keyof typeof there)[]);
      done.push(`there: ${name} ${from} ${to} ${text}`);
      running.push(there[name](from, to, text));
    } else {
      const name = pick(random, Object.keys(here) as (keyof typeof here)[]);
      done.push(`here: ${name} ${from} ${to} ${text}`);
      ignoreErrors(() => here[name](join(home, from), join(home, to), text));
    }
    if (random() < 0.5) await setImmediate();
  }
  await Promise.all(running);
  if (random() < 0.2) await kernels.forgetFile(kernel, path());
  return done;
}

type Act<T> = (from: string, to: string, text: string) => T;

const there = {
  status: (from) => kernels.askStatus(kernel, from),
  read: (from) => kernels.readFile(kernel, from),
  list: (from) => kernels.listDirectory(kernel, join(from, '..')),
  write: (from, _, text) => kernels.writeFile(kernel, from, text),
  append: (from, _, text) => kernels.appendFile(kernel, from, text),
  makeDirectory: (from) => kernels.makeDirectory(kernel, from),
  link: (from, to) => kernels.makeLink(kernel, from, to),
  rename: (from, to) => kernels.renameFile(kernel, from, to),
  remove: (from) => kernels.removeFile(kernel, from),
} satisfies Record<string, Act<Promise<void>>>;

const here = {
  write: (from, _, text) => fs.writeFileSync(from, text),
  append: (from, _, text) => fs.appendFileSync(from, text),
  setMode: (from, _, text) => fs.chmodSync(from, text.length > 1 ? 0o755 : 0o700),
  makeDirectory: (from) => fs.mkdirSync(from),
  // Elsewhere, the server may not see it (docs/internals/filesystem.md).
  link: (from, to) => fs.linkSync(from, to.replace(/[de]\/[ab]$/, 'c')),
  rename: (from, to) => fs.renameSync(from, to),
  remove: (from) => fs.rmSync(from, { recursive: true }),
} satisfies Record<string, Act<void>>;

/** Files may not be there, or be directories. */
function ignoreErrors(action: () => void): void {
  try {
    action();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === undefined) throw error;
  }
}

/** What the kernel keeps of a file and of what is in it, and is wrong. */
function compare(file: KeptFile | null, path: string): readonly string[] {
  const now = fs.lstatSync(path, { bigint: true, throwIfNoEntry: false });
  if (!file || !now) return !file === !now ? [] : [`${path}: ${file ? 'removed' : 'new'}`];
  const wrong: string[] = [];
  const expectSame = <T extends string | number | bigint>(
    what: string,
    kept: T | undefined,
    real: T,
  ): void => {
    if (kept !== undefined && kept !== real) wrong.push(`${path}: ${what} ${kept}, not ${real}`);
  };
  const { content, listed, entries } = file;
  for (const attributes of [file.attributes, file.attributesAhead]) {
    expectSame('inode', attributes?.inode, now.ino);
    expectSame('size', attributes?.size, Number(now.size));
    expectSame('mode', attributes?.mode, Number(now.mode));
    expectSame('links', attributes?.links, Number(now.nlink));
    expectSame('time', attributes?.changedNs, now.mtimeNs);
  }
  if (content) expectSame('content', String(content), fs.readFileSync(path, 'utf8'));
  const isReal = (name: string): boolean => name !== '.' && name !== '..';
  if (listed)
    expectSame('names', String(listed.filter(isReal).toSorted()), String(fs.readdirSync(path)));
  return [...wrong, ...[...entries].flatMap(([name, each]) => compare(each, join(path, name)))];
}
