/** The `prepare` script, which is the only one that npm runs when it installs dsh from a git URL. */
import { existsSync, lstatSync, mkdirSync, realpathSync, unlinkSync } from 'node:fs';
import { ensureBuild } from '../tools/build/build.mjs';
import { exitWithError, projectDirectory } from '../tools/build/process.mjs';

try {
  removeLinkToClone();
  ensureBuild();
} catch (error) {
  exitWithError('prepare', error);
}

/**
 * Works around a bug of `npm install -g GIT_URL`. npm prepares a temporary clone with a second
 * `npm install`, which inherits `-g`, and so links the clone into the global directory. The package
 * would then be unpacked through that link, and be deleted with the clone.
 */
function removeLinkToClone() {
  const { _PACOTE_NO_PREPARE_, npm_config_global_prefix, npm_package_name } = process.env;
  // Otherwise, the user has asked for the link, as with `npm link`.
  if (!_PACOTE_NO_PREPARE_) return;
  const path = `${npm_config_global_prefix}/lib/node_modules/${npm_package_name}`;
  if (!isLinkToProject(path)) return;
  unlinkSync(path);
  mkdirSync(path);
}

/** @param {string} path */
function isLinkToProject(path) {
  const isLink = lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink();
  return isLink && existsSync(path) && realpathSync(path) === realpathSync(projectDirectory);
}
