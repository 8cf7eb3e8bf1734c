/**
 * Computes `dist/digest`, which identifies a build of dsh. It is a hash of all installed files
 * except the Node.js runtime.
 */
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';

/** The installed files and directories, relative to the root of the project or of an archive. */
export const installedPaths = ['bin', 'dist', 'man', 'packaging', 'package.json'];

/**
 * Hashes the installed files under `root`, and writes the first 12 hex digits to `dist/digest`.
 * @param {string} root
 */
export function writeDigest(root) {
  const hash = createHash('sha256');
  for (const file of installedPaths.flatMap((name) => listFiles(root, name))) {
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
