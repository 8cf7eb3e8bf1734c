/**
 * Implements `npm run provision`, which installs the Debian packages for the full test suite, and
 * puts source packages and minimal Debian root filesystems in `build/`. `npm run provision --
 * NAME…` installs only the named packages. This is the only script in the project that modifies the
 * host. It exits with status 1 if anything is still missing.
 */
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { listMissingPackages, testPackages } from './debian-packages.mjs';
import { ensureApplicationRoot, ensureDebianRoots, ensureWorkloadRoot } from './debian-root.mjs';
import { ensureDebianSources } from './debian-sources.mjs';
import { readOutput, run, log } from '../build/process.mjs';

if (process.getuid?.() !== 0 || !readOutput(['apt-get', '--version'])) {
  log('provision: this installs Debian packages: run it as root on a host with apt-get');
  process.exit(1);
}

const requestedPackages = process.argv.slice(2).map((name) => ({ name }));
const missing = requestedPackages.length > 0 ? install(requestedPackages) : await provisionTests();
if (missing.length > 0) log(`provision: could not get ${missing.join(', ')}`);
process.exit(missing.length > 0 ? 1 : 0);

/** Installs everything that the tests need, and returns the names of what is still missing. */
async function provisionTests() {
  // A package that does not exist for this release or architecture is not an error; its tests are
  // skipped.
  const packages = install(testPackages).filter(isInstallable);
  const sources = ensureDebianSources().map((name) => `the source of ${name}`);
  const roots = await Promise.all([
    ensureDebianRoots(),
    ensureWorkloadRoot(),
    ensureApplicationRoot(),
  ]);
  return [...packages, ...sources, ...(roots.every(Boolean) ? [] : ['a minimal Debian'])];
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
  const installable = names.filter(isInstallable);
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
 * Returns whether apt has an installation candidate for the package.
 * @param {string} name
 */
function isInstallable(name) {
  const policy = readOutput(['env', 'LC_ALL=C', 'apt-cache', 'policy', name]) ?? '';
  return /^ {2}Candidate: (?!\(none\))/m.test(policy);
}
