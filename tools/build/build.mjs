/** Provides what programs of this project need to run: packages from npm, and a build. */
import { existsSync, readdirSync, realpathSync, statSync } from 'node:fs';
import { machine } from 'node:os';
import { join } from 'node:path';
import { projectDirectory, run, say } from './process.mjs';

/**
 * Installs the development packages if they are missing or older than package-lock.json.
 *
 * This does not use `npm ci`, which requires a lock file with the optional packages of all
 * platforms; ours names only those of Linux. The command below installs the same versions, checks
 * the same hashes, and does not change the lock file.
 */
export function ensureNpmPackages() {
  // npm writes this hidden file when an installation is complete.
  const installed = modifiedMs('node_modules/.package-lock.json');
  if (installed >= modifiedMs('package-lock.json')) return;
  const words = ['npm', 'install', '--no-save', '--loglevel=error'];
  say(`installing npm packages: ${words.join(' ')}`);
  if (!run(words)) throw new Error('npm install failed');
}

/** Builds if a program is missing or older than a source file, or if another Node.js made the last build. */
export function ensureBuild() {
  const built = Math.min(...['dist/dshd.js', 'dist/digest', 'build/tools/lab.js'].map(modifiedMs));
  const changed = ['src', 'native', 'tools'].flatMap(listFiles);
  if (isBuiltByThisNode() && changed.every((file) => modifiedMs(file) <= built)) return;
  if (!run(['node', 'tools/build/check-tools.cjs'])) throw new Error('a build needs more tools');
  say(
    'dsh is built first, with Node.js, a C compiler and make. npm installs 300 MB of packages in ' +
      'node_modules, and nothing else is installed.',
  );
  ensureNpmPackages();
  say('building: npm run build');
  // The build's report matters only if it fails, and then it is on stderr.
  /** @type {import('node:child_process').StdioOptions} */
  const stdio = ['ignore', 'ignore', 'inherit'];
  if (!run(['npm', 'run', '--silent', 'build'], { stdio })) throw new Error('npm run build failed');
}

/**
 * Runs a bundled program of `build/tools` in this process.
 * @param {string} name
 */
export async function runTool(name) {
  await import(new URL(`../../build/tools/${name}.js`, import.meta.url).href);
}

function isBuiltByThisNode() {
  const runtime = join(projectDirectory, `dist/${machine()}/node`);
  return existsSync(runtime) && realpathSync(runtime) === process.execPath;
}

/**
 * If there is no such file, returns -Infinity: older than everything.
 * @param {string} path
 */
function modifiedMs(path) {
  const status = statSync(join(projectDirectory, path), { throwIfNoEntry: false });
  return status ? status.mtimeMs : -Infinity;
}

/** @param {string} directory */
function listFiles(directory) {
  return readdirSync(join(projectDirectory, directory), { recursive: true, encoding: 'utf8' }).map(
    (name) => join(directory, name),
  );
}
