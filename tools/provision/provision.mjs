/**
 * `npm run provision`: installs the Debian packages of the full test suite, and puts source packages
 * and minimal Debians in `build/`. `npm run provision -- NAME…` installs only the named packages.
 * No other script of this project changes the machine. Exits with 1 if something is still missing.
 */
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { listMissing, packagesOfTests } from './debian-packages.mjs';
import { ensureDebianRoots } from './debian-root.mjs';
import { ensureDebianSources } from './debian-sources.mjs';
import { read, run, say } from '../build/process.mjs';

if (process.getuid?.() !== 0 || !read(['apt-get', '--version'])) {
  say('provision: this installs Debian packages: run it as root on a machine with apt-get');
  process.exit(1);
}

const named = process.argv.slice(2).map((name) => ({ name }));
const missing = named.length > 0 ? install(named) : await provisionTests();
if (missing.length > 0) say(`provision: could not get ${missing.join(', ')}`);
process.exit(missing.length > 0 ? 1 : 0);

async function provisionTests() {
  // A package that this release or architecture does not have is no error. Its tests are skipped.
  const packages = install(packagesOfTests).filter(isKnown);
  const sources = ensureDebianSources().map((name) => `the source of ${name}`);
  return [...packages, ...sources, ...((await ensureDebianRoots()) ? [] : ['a minimal Debian'])];
}

/**
 * Returns the names of the packages that are still missing.
 * @param {readonly import('./debian-packages.mjs').DebianPackage[]} packages
 */
function install(packages) {
  const names = listMissing(packages);
  if (names.length === 0) return [];
  say(`installing Debian packages: ${names.join(' ')}`);
  run(['apt-get', '-q', 'update']);
  const known = names.filter(isKnown);
  // If one package cannot be fetched, apt-get installs none, so try them one by one.
  if (!installWithoutServices(known)) for (const name of known) installWithoutServices([name]);
  return listMissing(packages);
}

/**
 * Tests run their own servers, so the packages must not start the machine's. Maintainer scripts find
 * stubs on their PATH instead of the programs that would. The usual way, /usr/sbin/policy-rc.d, would
 * stay behind if this script were killed, and then keep all later packages from starting services.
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
 * Whether this machine's package lists contain the package.
 * @param {string} name
 */
function isKnown(name) {
  const policy = read(['env', 'LC_ALL=C', 'apt-cache', 'policy', name]) ?? '';
  return /^ {2}Candidate: (?!\(none\))/m.test(policy);
}
