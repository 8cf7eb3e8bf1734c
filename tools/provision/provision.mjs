/**
 * Implements `npm run provision`, the only script in the project that modifies the host. It exits
 * with status 1 if anything is still missing, except that it skips conda-forge without micromamba.
 *
 *     npm run provision              everything that the tests need, except the virtual machine
 *     npm run provision -- NAME…     Debian packages, or other names of `requirements.mjs`
 */
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { condaNames, ensureCondaEnvironments } from './conda-environments.mjs';
import { listMissingPackages, testPackages, vmPackages } from './debian-packages.mjs';
import { ensureDebianSources, sourceNames } from './debian-sources.mjs';
import { installableNames, rootFilesystems } from './requirements.mjs';
import { ensureVmImage } from './vm-image.mjs';
import { exitWithError, readOutput, run, log } from '../build/process.mjs';

if (process.getuid?.() !== 0 || !readOutput(['apt-get', '--version'])) {
  log('provision: this installs Debian packages: run it as root on a host with apt-get');
  process.exit(1);
}

// Tests use the results as other users.
process.umask(0o022);
const args = process.argv.slice(2);
const requests = args.length > 0 ? args : installableNames.filter((name) => name !== 'vm-image');
const otherPackages = requests.filter((name) => !installableNames.includes(name));
const unknown = otherPackages.find((name) => /^(-|conda:|source:)/.test(name));
if (unknown) {
  exitWithError(
    'provision',
    `${unknown}: expected a Debian package, or a tag of npx vitest --list-tags`,
  );
}
const missing = await provisionRequests();
if (missing.length > 0) exitWithError('provision', `could not get ${missing.join(', ')}`);

/** Installs what is requested, and returns the names of what is still missing. */
async function provisionRequests() {
  // dpkg uses one CPU, so the root filesystems are created in the background meanwhile.
  const missingRoots = createRootFilesystems();
  const missingPackages = install([
    ...testPackages.filter(({ name }) => requests.includes(name)),
    ...otherPackages.map((name) => ({ name })),
  ]);
  const sources = sourceNames.filter((name) => requests.includes(`source:${name}`));
  const environments = condaNames.filter((name) => requests.includes(`conda:${name}`));
  return [
    // Unless it was named, a package may be missing from this release or architecture.
    ...(args.length > 0 ? missingPackages : selectInstallable(missingPackages)),
    ...ensureDebianSources({ names: sources }).map((name) => `source:${name}`),
    ...ensureCondaEnvironments(environments).map((name) => `conda:${name}`),
    ...(await missingRoots),
    ...(requests.includes('vm-image') ? await createVmImage() : []),
  ];
}

/** Creates the requested root filesystems concurrently, and resolves to those that failed. */
async function createRootFilesystems() {
  const roots = Object.entries(rootFilesystems).filter(([name]) => requests.includes(name));
  if (roots.length > 0) install([{ name: 'mmdebstrap', program: 'mmdebstrap' }]);
  const failures = roots.map(async ([name, ensure]) => ((await ensure()) ? [] : [name]));
  return (await Promise.all(failures)).flat();
}

/** Installs QEMU and creates the image, and resolves to what is still missing. */
async function createVmImage() {
  const missingPackages = install(vmPackages);
  return (await ensureVmImage()) ? missingPackages : [...missingPackages, 'vm-image'];
}

/**
 * Installs packages, and returns the names of those that are still missing.
 * @param {readonly import('./debian-packages.mjs').DebianPackage[]} packages
 */
function install(packages) {
  const names = listMissingPackages(packages);
  if (names.length === 0) return [];
  log(`installing Debian packages: ${names.join(' ')}`);
  run(['apt-get', '-q', 'update']);
  const installable = selectInstallable(names);
  // If one package cannot be fetched, apt-get installs none, so try them one by one.
  if (!installWithoutServices(installable)) {
    for (const name of installable) installWithoutServices([name]);
  }
  return listMissingPackages(packages);
}

/**
 * Installs packages without starting their services, because tests run their own servers. The
 * packages' maintainer scripts start services through invoke-rc.d or deb-systemd-invoke, so they
 * get a PATH in which those programs are stubs. The usual mechanism, /usr/sbin/policy-rc.d, is not
 * used: the file would remain if this script were killed, and would then stop all later packages
 * from starting services.
 *
 * @param {readonly string[]} names
 */
function installWithoutServices(names) {
  const stubs = mkdtempSync(`${tmpdir()}/dsh-provision-`);
  try {
    for (const name of ['invoke-rc.d', 'deb-systemd-invoke']) {
      symlinkSync('/bin/true', `${stubs}/${name}`);
    }
    const path = ['-o', `DPkg::Path=${stubs}:/usr/sbin:/usr/bin:/sbin:/bin`];
    return run(['apt-get', '-qy', ...path, 'install', '--no-install-recommends', ...names], {
      env: { ...process.env, DEBIAN_FRONTEND: 'noninteractive' },
    });
  } finally {
    rmSync(stubs, { recursive: true, force: true });
  }
}

/**
 * Returns the packages for which apt has an installation candidate. One query covers them all,
 * because apt in a container has no cache, and parses its package lists at every start.
 * @param {readonly string[]} names
 */
function selectInstallable(names) {
  const policy = readOutput(['env', 'LC_ALL=C', 'apt-cache', 'policy', ...names]) ?? '';
  /** @type {string[]} */
  const available = policy.match(/^\S+(?=:\n.*\n {2}Candidate: (?!\(none\)))/gm) ?? [];
  return names.filter((name) => available.includes(name));
}
