/** Installs the programs for tests that Debian lacks, or has in only one version, from conda-forge. */
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { machine } from 'node:os';
import { log, run } from '../build/process.mjs';
import { isOnPath } from './debian-packages.mjs';

/**
 * The directory of the environments. It is outside the checkout, because tests run these programs
 * as other users.
 */
const ROOT = '/opt/dsh-test';
const platform = machine() === 'x86_64' ? 'linux-64' : `linux-${machine()}`;

/** @type {Readonly<Record<string, string>>} */
const packagesByEnvironment = {
  // A shared-library build, unlike those from nodejs.org.
  nodejs: 'nodejs=26',
  actionlint: 'actionlint',
  make: 'make=4.4',
  'oldest-toolchain': `gcc_impl_${platform}=10 sysroot_${platform}=2.28 kernel-headers_${platform}=4.18`,
  'slurm-clients':
    'python=3.12 submitit=1.5.4 dask-jobqueue=0.9.0 distributed=2026.8.0 parsl=2026.4.20',
  jupyter: 'python=3.12 nbconvert-core=7 ipykernel',
  gradle: 'gradle',
  research: 'python=3.12 pip setuptools',
  pytorch: 'python=3.12 pytorch-cpu numpy',
  // TensorBoard 2.20 imports pkg_resources, which later versions of setuptools lack.
  recipes: 'python=3.12 conda curl jupyterlab tensorboard setuptools=80',
  uv: 'uv',
  nushell: 'nushell',
};

/** The names of all environments. A test declares that it needs one with the tag `conda:NAME`. */
export const condaNames = Object.keys(packagesByEnvironment);

/**
 * Creates the environments that are missing or outdated, and returns the names of those that
 * failed. Without micromamba, it only prints a notice, and their tests are skipped.
 * @param {readonly string[]} names
 */
export function ensureCondaEnvironments(names) {
  const missing = names.filter((name) => !hasCondaEnvironment(name));
  if (missing.length === 0 || isOnPath('micromamba')) {
    return missing.filter((name) => !createEnvironment(name));
  }
  log(`provision: skipped conda-forge's ${missing.join(', ')}: micromamba is not installed`);
  return [];
}

/**
 * Returns the directory of an environment, which may not exist.
 * @param {string} name
 */
export function condaPrefix(name) {
  return `${ROOT}/${name}`;
}

/**
 * Returns whether an environment is complete, and has the packages that this file lists.
 * @param {string} name
 */
export function hasCondaEnvironment(name) {
  const list = `${condaPrefix(name)}/.packages`;
  return existsSync(list) && readFileSync(list, 'utf8') === packagesByEnvironment[name];
}

/**
 * Installs another copy of an environment from the package cache, or throws.
 * @param {string} name
 * @param {string} directory
 * @param {string} prefix The path to which the caller will move `directory`.
 */
export function cloneCondaEnvironment(name, directory, prefix) {
  if (!install(name, directory, '--offline', '--always-copy', `--relocate-prefix=${prefix}`)) {
    throw new Error(`cannot clone ${condaPrefix(name)}`);
  }
}

/** @param {string} name */
function createEnvironment(name) {
  const [prefix, packages] = [condaPrefix(name), packagesByEnvironment[name] ?? ''];
  log(`installing conda-forge's ${packages} in ${prefix}`);
  rmSync(prefix, { recursive: true, force: true });
  const isCreated = install(name, prefix);
  if (isCreated) writeFileSync(`${prefix}/.packages`, packages);
  return isCreated;
}

/**
 * @param {string} name
 * @param {string} prefix
 * @param {string[]} options
 */
function install(name, prefix, ...options) {
  return run(
    [
      ['micromamba', 'create', '--yes', '--quiet', '--override-channels', '--channel=conda-forge'],
      [`--root-prefix=${ROOT}/.cache`, `--prefix=${prefix}`, ...options],
      packagesByEnvironment[name]?.split(' ') ?? [],
    ].flat(),
  );
}
