/**
 * Hides the `prepare` script from a packed package, which is already built. npm would otherwise warn
 * everyone who installs that file, and ask them to allow the script.
 */
import { readFileSync, statSync, utimesSync, writeFileSync } from 'node:fs';

/**
 * Renames the script in a package.json, or restores its name. Both can be repeated.
 *
 * @param {string} path
 * @param {boolean} isHidden
 */
export function setPrepareHidden(path, isHidden) {
  const { atime, mtime } = statSync(path);
  const name = isHidden ? '"prepare-clone":' : '"prepare":';
  writeFileSync(path, readFileSync(path, 'utf8').replace(/"prepare(?:-clone)?":/, name));
  // A newer file would cause a new build.
  utimesSync(path, atime, mtime);
}
