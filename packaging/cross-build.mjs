/** Builds the native programs of a package, with Debian's compilers for each architecture. */
import { mkdirSync } from 'node:fs';
import { availableParallelism, machine } from 'node:os';
import { execa } from 'execa';
import { addLibatomic } from '../tools/build/libatomic.mjs';
import { nativePrograms } from '../tools/build/native-programs.mjs';
import { writeRunnerArchive } from '../tools/build/runner-archive.mjs';

/** @import { Architecture } from './architectures.mjs' */

/**
 * Returns a line that says what to install, unless an architecture's compiler and C library are there.
 * @param {Architecture} architecture
 */
export async function checkCompiler({ unameName, debianPackages }) {
  const compiler = `${unameName}-linux-gnu-gcc`;
  const probe = await execa({ reject: false })`${compiler} -E -include stdio.h -x c /dev/null`;
  if (!probe.failed) return undefined;
  return `cannot compile with ${compiler}; on Debian, as root: apt-get install ${debianPackages}`;
}

/**
 * Compiles the programs in `build/ARCH`, and copies them and libatomic to a new directory.
 *
 * @param {Architecture} architecture
 * @param {string} target A directory `dist/ARCH`.
 */
export async function crossBuild({ unameName }, target) {
  const directory = `build/${unameName}`;
  // The path is relative, because make would split an absolute one at its spaces.
  const settings = [`CC=${unameName}-linux-gnu-gcc`, 'STATIC=-static-pie', `BUILD=../${directory}`];
  // The user's flags, such as -march, are meant for the host's compiler.
  const env = unameName === machine() ? {} : { CFLAGS: '', CPPFLAGS: '', LDFLAGS: '' };
  await execa({ env })`make -s -j${availableParallelism()} -C native ${settings}`;
  await copyPrograms(directory, target, `${unameName}-linux-gnu-strip`);
  await writeRunnerArchive(directory, target, `${unameName}-linux-gnu-strip`);
  await addLibatomic(target, `${unameName}-linux-gnu-gcc`);
}

/**
 * Copies the programs to a new directory, without their symbols.
 *
 * @param {string} source
 * @param {string} target
 * @param {string} strip The `strip` program for their architecture.
 */
export async function copyPrograms(source, target, strip) {
  mkdirSync(target);
  for (const program of nativePrograms) {
    await execa`${strip} -o ${target}/${program} ${source}/${program}`;
  }
}
