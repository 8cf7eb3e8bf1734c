/**
 * Ensures that the npm packages are installed and the build is up to date before a development tool
 * runs.
 */
import { existsSync, readdirSync, realpathSync, statSync } from 'node:fs';
import { machine } from 'node:os';
import { join } from 'node:path';
import { checkProjectDirectory } from './directories.mjs';
import { projectDirectory, run, log } from './process.mjs';

/**
 * Installs the development packages if they are missing or older than package-lock.json.
 *
 * Like `npm ci`, `npm install --no-save` installs the locked versions, verifies their hashes, and
 * does not modify the lock file. Unlike it, it keeps the packages that are already current.
 */
export function ensureNpmPackages() {
  // npm writes node_modules/.package-lock.json when an installation is complete.
  const installedMs = modifiedMs('node_modules/.package-lock.json');
  if (installedMs >= modifiedMs('package-lock.json')) return;
  const argv = ['npm', 'install', '--no-save', '--ignore-scripts', '--loglevel=error'];
  // This is not in .npmrc, where it would be relative to the directory in which the user runs npm.
  argv.push('--cache=build/npm-cache');
  log(`installing npm packages: ${argv.join(' ')}`);
  // `npm pack` prints its result on stdout, and passes its options on in the environment.
  // `npm install -g` does that too, when it builds a git URL.
  const env = {
    ...process.env,
    npm_config_dry_run: 'false',
    npm_config_global: 'false',
    npm_config_location: 'project',
  };
  if (!run(argv, { env, stdio: ['ignore', 2, 2] })) throw new Error('npm install failed');
}

/**
 * Builds dsh if an output is missing or older than a source file, or if the last build used a
 * different Node.js. Throws if the build fails.
 */
export function ensureBuild() {
  const builtMs = Math.min(
    ...['dist/dshd.js', 'dist/digest', 'build/tools/lab.js'].map(modifiedMs),
  );
  const sources = ['bin', 'man', 'native', 'packaging', 'src', 'tools']
    .flatMap(listFiles)
    .concat('package.json');
  if (wasBuiltWithThisNodejs() && sources.every((file) => modifiedMs(file) <= builtMs)) return;
  checkProjectDirectory();
  if (!run(['node', 'tools/build/check-tools.cjs'])) {
    throw new Error('required build tools are missing');
  }
  log(
    'dsh must be built first, using Node.js, a C compiler and make. npm installs 450 MB of packages in ' +
      'node_modules, and nothing else is installed.',
  );
  ensureNpmPackages();
  log('building: npm run build');
  // The build's output matters only if it fails, and errors go to stderr.
  /** @type {import('node:child_process').StdioOptions} */
  const stdio = ['ignore', 'ignore', 'inherit'];
  if (!run(['npm', 'run', '--silent', 'build'], { stdio })) throw new Error('npm run build failed');
}

/**
 * Runs one of the bundled tools in `build/tools`, in the current process.
 * @param {string} name
 */
export async function runTool(name) {
  await import(new URL(`../../build/tools/${name}.js`, import.meta.url).href);
}

function wasBuiltWithThisNodejs() {
  const nodejsLink = join(projectDirectory, `dist/${machine()}/node`);
  return existsSync(nodejsLink) && realpathSync(nodejsLink) === process.execPath;
}

/**
 * Returns the modification time of a file, or -Infinity if the file does not exist.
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
