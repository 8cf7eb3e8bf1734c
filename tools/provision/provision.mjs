/**
 * Implements `npm run provision`, the only script in the project that modifies the host. It exits
 * with status 1 if anything is still missing, except that it skips conda-forge without micromamba.
 *
 *     npm run provision                   everything that the tests need, except the virtual machine
 *     npm run provision -- vm             QEMU, and the image of the lab's virtual machine
 *     npm run provision -- conda:NAME…    environments of `conda-environments.mjs`
 *     npm run provision -- PACKAGE…       Debian packages
 */
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { condaNames, ensureCondaEnvironments } from './conda-environments.mjs';
import { listMissingPackages, testPackages, vmPackages } from './debian-packages.mjs';
import { ensureApplicationRoot, ensureDebianRoots, ensureWorkloadRoot } from './debian-root.mjs';
import { ensureDebianSources } from './debian-sources.mjs';
import { ensureVmImage } from './vm-image.mjs';
import { exitWithError, readOutput, run, log } from '../build/process.mjs';

if (process.getuid?.() !== 0 || !readOutput(['apt-get', '--version'])) {
  log('provision: this installs Debian packages: run it as root on a host with apt-get');
  process.exit(1);
}

// Tests use the results as other users.
process.umask(0o022);
const requests = process.argv.slice(2);
const unknown = requests.find(
  (each) => /^(-|conda:)/.test(each) && !condaNames.some((name) => each === `conda:${name}`),
);
if (unknown)
  exitWithError(
    'provision',
    `${unknown}: expected a Debian package, vm, or conda:{${condaNames.join()}}`,
  );
const missing = await (requests.length > 0 ? provisionRequests() : provisionTests());
if (missing.length > 0) log(`provision: could not get ${missing.join(', ')}`);
process.exit(missing.length > 0 ? 1 : 0);

/** Installs what the arguments name, and returns the names of what is still missing. */
async function provisionRequests() {
  const environments = condaNames.filter((name) => requests.includes(`conda:${name}`));
  const packages = requests
    .filter((request) => !request.startsWith('conda:'))
    .flatMap((name) => (name === 'vm' ? vmPackages : [{ name }]));
  const failed = [...install(packages), ...ensureCondaEnvironments(environments)];
  if (requests.includes('vm') && !(await ensureVmImage())) failed.push('the virtual machine');
  return failed;
}

/** Installs everything that the tests need, and returns the names of what is still missing. */
async function provisionTests() {
  // dpkg uses one CPU, so the root filesystems are created in the background meanwhile.
  install([{ name: 'mmdebstrap', program: 'mmdebstrap' }]);
  const roots = Promise.all([ensureDebianRoots(), ensureWorkloadRoot(), ensureApplicationRoot()]);
  return [
    // A package that does not exist for this release or architecture is not an error; its tests are
    // skipped.
    ...selectInstallable(install(testPackages)),
    ...ensureDebianSources().map((name) => `the source of ${name}`),
    ...ensureCondaEnvironments().map((name) => `conda:${name}`),
    ...((await roots).every(Boolean) ? [] : ['a minimal Debian']),
  ];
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
  if (!installWithoutServices(installable))
    for (const name of installable) installWithoutServices([name]);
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
