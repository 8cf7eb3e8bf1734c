/**
 * Builds what depends on the kind of machine, in `dist/MACHINE`: the client `dsh`, the programs
 * that `bin/dshexec` executes, and a link to the Node.js that runs the build. This is the last step of a
 * build, so the digest of all that it has made comes after it.
 */
import { copyFileSync, mkdirSync, renameSync, symlinkSync } from 'node:fs';
import { machine } from 'node:os';
import { writeDigest } from './digest.mjs';
import { copyLicenses } from './licenses.mjs';
import { makeNative, projectDirectory } from './run.mjs';

if (!makeNative()) process.exit(1);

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
