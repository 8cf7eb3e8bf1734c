/** Verifies and unpacks official Node.js tarballs, as published at https://nodejs.org/dist/. */
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';

/**
 * Returns the path of the tarball for `arch` in `directory`, after verifying it against the
 * SHASUMS256.txt in the same directory. Throws if the tarball is missing, ambiguous or corrupt.
 *
 * @param {string} directory
 * @param {string} arch The architecture as Node.js names it, such as `x64`.
 */
export function findVerifiedTarball(directory, arch) {
  const sums = join(directory, 'SHASUMS256.txt');
  if (!existsSync(sums)) throw new Error(`${sums} is missing: download it with the tarballs`);
  const pattern = new RegExp(`^node-v[\\d.]+-linux-${arch}\\.tar\\.[gx]z$`);
  const [name, ...others] = readdirSync(directory).filter((each) => pattern.test(each));
  if (name === undefined || others.length > 0) {
    throw new Error(`expected exactly one node-vVERSION-linux-${arch}.tar.xz in ${directory}`);
  }
  const path = join(directory, name);
  const [expected] = readFileSync(sums, 'utf8')
    .split('\n')
    .map((line) => line.split(/\s+/))
    .find(([, file]) => file === name) ?? [undefined];
  if (expected === undefined) throw new Error(`${sums} has no checksum for ${name}`);
  if (createHash('sha256').update(readFileSync(path)).digest('hex') !== expected) {
    throw new Error(`${path} does not match its checksum in SHASUMS256.txt: download it again`);
  }
  return path;
}

/**
 * Extracts one file, such as `bin/node`, from a tarball to `target`.
 *
 * @param {string} tarball
 * @param {string} file
 * @param {string} target
 */
export async function extractFile(tarball, file, target) {
  const member = `${tarball.replace(/^.*\/|\.tar\..z$/g, '')}/${file}`;
  await execa({
    stdout: { file: target },
    buffer: { stdout: false },
  })`tar -xOf ${tarball} ${member}`;
}
