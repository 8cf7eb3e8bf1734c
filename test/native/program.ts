/** Locates the native programs for tests, and builds the variants that only tests use. */
import { spawnSync } from 'node:child_process';
import { chmodSync, copyFileSync, mkdirSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { isVariableOn } from '../../src/core/text/boolean.ts';

const root = fileURLToPath(new URL('../..', import.meta.url));
const buildDirectory = join(root, 'build');
const builtTargets = new Set<string>();

/** True with DSH_TEST_SANITIZED=1, which makes tests use the programs built with sanitizers. */
export const isSanitized = isVariableOn(process.env, 'DSH_TEST_SANITIZED');

/**
 * The path of the runner. DSH_TEST_NATIVE selects another build or a wrapper
 * (`native/check-valgrind.sh`).
 */
export const nativeRunner: string =
  process.env.DSH_TEST_NATIVE ?? findNativeProgram('dshexec-serve');

/** The path of the client. DSH_TEST_NATIVE_CLIENT selects another build or a wrapper. */
export const nativeClient: string = process.env.DSH_TEST_NATIVE_CLIENT ?? findNativeProgram('dsh');

/** Returns the path of a program that `npm run build` or `setup` has built. */
export function findNativeProgram(name: string, hasSanitizers = isSanitized): string {
  return join(buildDirectory, 'native', hasSanitizers ? 'san' : '', name);
}

/** Brings the programs up to date. vitest calls this once, if a run includes native tests. */
export function setup(): void {
  buildNativeTarget('all');
  if (isSanitized) buildNativeTarget('sanitized');
}

/** Builds a target of `native/Makefile`, once per process. */
export function buildNativeTarget(target: string): void {
  if (builtTargets.has(target)) return;
  mkdirSync(buildDirectory, { recursive: true });
  // Hold a lock, because test files run in parallel and each one builds the target.
  const make = ['make', '-s', `-j${availableParallelism()}`, '-C', join(root, 'native'), target];
  const args = [join(buildDirectory, 'native.lock'), ...make];
  const { status, stderr } = spawnSync('flock', args, { encoding: 'utf8' });
  if (status !== 0) throw new Error(`make -C native ${target} failed:\n${stderr}`);
  builtTargets.add(target);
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
