/**
 * Builds what depends on the kind of machine, in `dist/MACHINE`: the client `dsh`, the programs
 * that `bin/dshexec` executes, and a link to the Node.js that npm installed for both. This is the last step of a
 * build, so the digest of all that it has made comes after it.
 */
import { copyFileSync, existsSync, mkdirSync, renameSync, symlinkSync } from 'node:fs';
import { machine } from 'node:os';
import { writeDigest } from './digest.mjs';
import { copyLicenses } from './licenses.mjs';
import { makeNative, projectDirectory, say } from './run.mjs';

if (!makeNative()) process.exit(1);

const target = `dist/${machine()}`;
mkdirSync(target, { recursive: true });
for (const name of ['dsh', 'dsh-files', 'dsh-node', 'dshexec-serve', 'sh']) {
  // Copy, then rename: a program that is running cannot be overwritten.
  copyFileSync(`build/native/${name}`, `${target}/${name}.new`);
  renameSync(`${target}/${name}.new`, `${target}/${name}`);
}

const runtimePackage = `node_modules/node-linux-${process.arch}`;
const runtime = `${runtimePackage}/bin/node`;
if (!existsSync(runtime)) {
  say(`build: ${runtime} is missing: run npm install without --omit=optional`);
  process.exit(1);
}
if (!existsSync(`${target}/node`)) symlinkSync(`../../${runtime}`, `${target}/node`);

copyLicenses(runtimePackage);
writeDigest(projectDirectory);
