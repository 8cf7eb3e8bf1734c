/** Identifies everything that is installed, except the runtime: `dist/digest`. */
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';

/** What is installed, from the root of this project or of an archive. */
export const installed = ['bin', 'dist', 'man', 'packaging', 'package.json'];

/** @param {string} root */
export function writeDigest(root) {
  const hash = createHash('sha256');
  for (const file of installed.flatMap((name) => listFiles(root, name))) {
    if (/^dist\/(digest$|\w+\/node(\.gz)?$)/.test(file)) continue;
    hash.update(`${file}\0`).update(readFileSync(join(root, file)));
  }
  writeFileSync(join(root, 'dist/digest'), hash.digest('hex').slice(0, 12));
}

/**
 * @param {string} root
 * @param {string} name
 */
function listFiles(root, name) {
  if (name.endsWith('.json')) return [name];
  return readdirSync(join(root, name), { recursive: true, withFileTypes: true })
    .filter((entry) => !entry.isDirectory())
    .map((entry) => relative(root, join(entry.parentPath, entry.name)))
    .toSorted();
}
