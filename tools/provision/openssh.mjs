/** A private copy of OpenSSH in `build/openssh`, for machines that lack its server or client. */
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { isOnPath } from './debian-packages.mjs';
import { preparePrivateApt } from './private-apt.mjs';
import { projectDirectory, read, run, say } from '../build/process.mjs';

const target = `${projectDirectory}/build/openssh`;
const programs = { sshd: 'usr/sbin', ssh: 'usr/bin', 'ssh-keygen': 'usr/bin' };

/**
 * Unpacks the distribution's OpenSSH packages, unless the machine has the programs. Needs apt and
 * its archives, but no root. A failure is printed, not thrown, because callers can do without.
 */
export function ensureOpenSsh() {
  if (Object.keys(programs).every(isOnPath) || existsSync(target)) return;
  if (!isOnPath('apt-get')) return;
  say('OpenSSH is not installed; unpacking a private copy in build/openssh');
  mkdirSync(`${projectDirectory}/build`, { recursive: true });
  const work = mkdtempSync(`${target}-`);
  try {
    // The rename comes last, so that an interrupted run leaves no partial copy in use.
    if (download(work) && unpack(work)) renameSync(`${work}/root`, target);
    else say('could not get OpenSSH from the package archives');
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

/** Appends the private copy, if there is one, to PATH. The machine's own programs come first. */
export function addOpenSshToPath() {
  if (existsSync(target)) process.env.PATH += `:${target}/wrappers`;
}

/**
 * apt works out which libraries the machine lacks, which differs between releases.
 * @param {string} work
 */
function download(work) {
  const patience = ['-o', 'Acquire::Retries=1', '-o', 'Acquire::http::Timeout=20'];
  const apt = ['apt-get', '-qq', ...preparePrivateApt(work), ...patience];
  // This fails if any one archive is unreachable, but the others may be enough.
  run([...apt, 'update']);
  const install = ['install', '--download-only', '--reinstall', '--no-install-recommends'];
  return run([...apt, ...install, 'openssh-server', 'openssh-client']);
}

/** @param {string} work */
function unpack(work) {
  const archives = `${work}/cache/archives`;
  const root = `${work}/root`;
  const packages = readdirSync(archives).filter((name) => /^(openssh|lib|zlib).*\.deb$/.test(name));
  if (!packages.every((name) => run(['dpkg-deb', '-x', `${archives}/${name}`, root]))) return false;
  mkdirSync(`${root}/wrappers`, { recursive: true });
  for (const [name, directory] of Object.entries(programs)) {
    const options = name === 'sshd' ? helperOptions(root) : '';
    writeFileSync(`${root}/wrappers/${name}`, wrapper(`${directory}/${name}`, options), {
      mode: 0o755,
    });
  }
  return existsSync(`${root}/usr/sbin/sshd`);
}

/**
 * Since OpenSSH 9.8, sshd executes helper programs by absolute paths.
 * @param {string} root
 */
function helperOptions(root) {
  const helpers = { SshdSessionPath: 'sshd-session', SshdAuthPath: 'sshd-auth' };
  return Object.entries(helpers)
    .filter(([, name]) => existsSync(`${root}/usr/lib/openssh/${name}`))
    .map(([option, name]) => `-o "${option}=\\"$root/usr/lib/openssh/${name}\\"" `)
    .join('');
}

/**
 * Finds its files relative to itself, so that the clone can be moved.
 * @param {string} program
 * @param {string} options
 */
function wrapper(program, options) {
  const triplet = read(['cc', '-print-multiarch'])?.trim() ?? '';
  return `#!/bin/sh
root=\${0%/*}/..
export LD_LIBRARY_PATH="$root/usr/lib/${triplet}:$root/lib/${triplet}"
exec "$root/${program}" ${options}"$@"
`;
}
