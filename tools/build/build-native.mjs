/**
 * Builds the architecture-specific files in `dist/ARCH`: the client, the programs that
 * `bin/dshexec` executes, a symlink to the Node.js executable that runs this script, and its
 * libatomic. This script is the last build step, so it also collects the licenses and writes `dist/digest`, a hash
 * of the files that dsh installs.
 */
import { copyFileSync, mkdirSync, renameSync, symlinkSync } from 'node:fs';
import { availableParallelism, machine } from 'node:os';
import { execa } from 'execa';
import { writeDigest } from './digest.mjs';
import { addLibatomic } from './libatomic.mjs';
import { copyLicenses } from './licenses.mjs';
import { nativePrograms } from './native-programs.mjs';
import { projectDirectory } from './process.mjs';
import { writeRunnerArchive } from './runner-archive.mjs';

// If a parent make has already set the number of jobs, inherit it.
const jobsOption = process.env.MAKEFLAGS?.includes('-j') ? [] : [`-j${availableParallelism()}`];
const make = execa({ stdio: 'inherit', reject: false });
if ((await make`make --no-print-directory -s ${jobsOption} -C native`).failed) process.exit(1);

const strip = process.env.STRIP || 'strip';
const target = `dist/${machine()}`;
mkdirSync(target, { recursive: true });
for (const name of nativePrograms) {
  // Copy and then rename, because a running executable cannot be overwritten.
  copyFileSync(`build/native/${name}`, `${target}/${name}.new`);
  // These programs are sent to other hosts, so any debug information stays in build/native.
  await execa({ reject: false })`${strip} -g ${target}/${name}.new`;
  renameSync(`${target}/${name}.new`, `${target}/${name}`);
}

await writeRunnerArchive('build/native', target, strip);

symlinkSync(process.execPath, `${target}/node.new`);
renameSync(`${target}/node.new`, `${target}/node`);
await addLibatomic(target);

copyLicenses();
writeDigest(projectDirectory);
