/** The native programs, built when a test first asks for them. */
import { spawnSync } from 'node:child_process';
import { chmodSync, copyFileSync, mkdirSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('../..', import.meta.url));
const folder = join(root, 'build');
const madeTargets = new Set<string>();

/** With DSH_TEST_SANITIZED=1, tests use programs that find their own memory errors. */
export const isSanitized = process.env.DSH_TEST_SANITIZED !== undefined;

/** The runner. DSH_TEST_NATIVE names another build, or a program that calls it (`native/check-valgrind.sh`). */
export const nativeProgram: string = process.env.DSH_TEST_NATIVE ?? makeUsual('dshexec-serve');

/** The client, likewise: DSH_TEST_NATIVE_CLIENT. */
export const nativeClient: string = process.env.DSH_TEST_NATIVE_CLIENT ?? makeUsual('dsh');

/** Builds a program, with sanitizers if `isSanitized`, and returns its path. */
export function makeUsual(name: string): string {
  return isSanitized ? makeNative('sanitized', `san/${name}`) : makeNative('all', name);
}

/** Makes a target of `native/Makefile`, and gives the path of what came of it. */
export function makeNative(target: string, product: string): string {
  const path = join(folder, 'native', product);
  if (madeTargets.has(target)) return path;
  mkdirSync(folder, { recursive: true });
  // Test files run at the same time, and each asks for it.
  const make = ['make', '-s', `-j${availableParallelism()}`, '-C', join(root, 'native'), target];
  const words = [join(folder, 'native.lock'), ...make];
  const { status, stderr } = spawnSync('flock', words, { encoding: 'utf8' });
  if (status !== 0) throw new Error(`make -C native ${target} failed:\n${stderr}`);
  madeTargets.add(target);
  return path;
}

/** For an unprivileged user, who may not reach the folder of the sources. */
export function copyRunner(directory: string): string {
  const copy = join(directory, 'dshexec-serve');
  copyFileSync(nativeProgram, copy);
  chmodSync(copy, 0o755);
  return copy;
}
