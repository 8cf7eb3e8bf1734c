/**
 * Builds what depends on the kind of machine, in `dist/MACHINE`: the client `dsh`, the programs
 * that `bin/dshexec` executes, and a link to the Node.js that runs the build. This is the last step of a
 * build, so the digest of all that it has made comes after it.
 */
import { copyFileSync, mkdirSync, renameSync, symlinkSync } from 'node:fs';
import { availableParallelism, machine } from 'node:os';
import { execa } from 'execa';
import { writeDigest } from './digest.mjs';
import { copyLicenses } from './licenses.mjs';
import { projectDirectory } from './process.mjs';

// A make that has called this script may have chosen the number of jobs.
const jobs = process.env.MAKEFLAGS?.includes('-j') ? [] : [`-j${availableParallelism()}`];
const make = execa({ stdio: 'inherit', reject: false });
if ((await make`make --no-print-directory -s ${jobs} -C native`).failed) process.exit(1);

const target = `dist/${machine()}`;
mkdirSync(target, { recursive: true });
for (const name of ['dsh', 'dsh-files', 'dsh-node', 'dshexec-serve', 'sh']) {
  // Copy, then rename: a program that is running cannot be overwritten.
  copyFileSync(`build/native/${name}`, `${target}/${name}.new`);
  renameSync(`${target}/${name}.new`, `${target}/${name}`);
}

symlinkSync(process.execPath, `${target}/node.new`);
renameSync(`${target}/node.new`, `${target}/node`);

copyLicenses();
writeDigest(projectDirectory);
