/** Builds the native programs on demand for tests. */
import { spawnSync } from 'node:child_process';
import { chmodSync, copyFileSync, mkdirSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('../..', import.meta.url));
const buildDirectory = join(root, 'build');
const builtTargets = new Set<string>();

/** True with DSH_TEST_SANITIZED=1, which makes tests use the programs built with sanitizers. */
export const isSanitized = process.env.DSH_TEST_SANITIZED !== undefined;

/**
 * The path of the runner. DSH_TEST_NATIVE selects another build or a wrapper
 * (`native/check-valgrind.sh`).
 */
export const nativeRunner: string =
  process.env.DSH_TEST_NATIVE ?? buildNativeProgram('dshexec-serve');

/** The path of the client. DSH_TEST_NATIVE_CLIENT selects another build or a wrapper. */
export const nativeClient: string = process.env.DSH_TEST_NATIVE_CLIENT ?? buildNativeProgram('dsh');

/** Builds a program, with sanitizers if `isSanitized`, and returns its path. */
export function buildNativeProgram(name: string): string {
  return isSanitized
    ? buildNativeTarget('sanitized', `san/${name}`)
    : buildNativeTarget('all', name);
}

/** Builds a target of `native/Makefile`, once per process, and returns the path of `product`. */
export function buildNativeTarget(target: string, product: string): string {
  const path = join(buildDirectory, 'native', product);
  if (builtTargets.has(target)) return path;
  mkdirSync(buildDirectory, { recursive: true });
  // Hold a lock, because test files run in parallel and each one builds the target.
  const make = ['make', '-s', `-j${availableParallelism()}`, '-C', join(root, 'native'), target];
  const args = [join(buildDirectory, 'native.lock'), ...make];
  const { status, stderr } = spawnSync('flock', args, { encoding: 'utf8' });
  if (status !== 0) throw new Error(`make -C native ${target} failed:\n${stderr}`);
  builtTargets.add(target);
  return path;
}

/**
 * Copies the runner to `directory` for an unprivileged user, who may not have access to the
 * checkout. Returns the new path.
 */
export function copyRunner(directory: string): string {
  const copy = join(directory, 'dshexec-serve');
  copyFileSync(nativeRunner, copy);
  chmodSync(copy, 0o755);
  return copy;
}
