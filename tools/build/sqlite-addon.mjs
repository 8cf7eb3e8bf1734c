/** Ships the prebuilt SQLite addon, which src/job-service/sqlite.ts loads on older Node.js versions. */
import { copyFileSync, existsSync, readFileSync } from 'node:fs';
import { projectDirectory } from './process.mjs';

const modules = `${projectDirectory}/node_modules`;

/**
 * Copies the addon to `sqlite.node` in `target`, and its licenses to `../licenses`. Does nothing if
 * the addon is not available for the architecture, where dsh then needs `node:sqlite`.
 *
 * @param {string} target A directory `dist/ARCH`.
 * @param {string} architecture The name that Node.js uses, such as `x64`.
 * @param {'glibc' | 'musl'} libc
 */
export function copySqliteAddon(target, architecture = process.arch, libc = detectLibc()) {
  const source = `${modules}/@photostructure/sqlite`;
  const addon = `${source}/prebuilds/linux-${architecture}/@photostructure+sqlite.${libc}.node`;
  if (!existsSync(addon)) return;
  copyFileSync(addon, `${target}/sqlite.node`);
  const licenses = `${target}/../licenses`;
  copyFileSync(`${source}/LICENSE`, `${licenses}/LICENSE.photostructure-sqlite`);
  // The addon is compiled with these headers. SQLite itself is in the public domain.
  copyFileSync(`${modules}/node-addon-api/LICENSE.md`, `${licenses}/LICENSE.node-addon-api`);
}

/** Returns the C library of the running Node.js. */
function detectLibc() {
  return readFileSync('/proc/self/maps', 'utf8').includes('/ld-musl-') ? 'musl' : 'glibc';
}
