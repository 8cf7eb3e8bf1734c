/**
 * Provides a private copy of OpenSSH in `build/openssh`, for systems that lack the server or the
 * client.
 */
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
import { projectDirectory, readOutput, run, log } from '../build/process.mjs';

const privateCopyDirectory = `${projectDirectory}/build/openssh`;
const directoryByProgram = { sshd: 'usr/sbin', ssh: 'usr/bin', 'ssh-keygen': 'usr/bin' };

/**
 * Unpacks the distribution's OpenSSH packages, unless the programs are already installed. Requires
 * apt and its repositories, but no root privileges. Failures are printed instead of thrown, because
 * the scripts that call this can continue without OpenSSH.
 */
export function ensureOpenSsh() {
  if (Object.keys(directoryByProgram).every(isOnPath) || existsSync(privateCopyDirectory)) return;
  if (!isOnPath('apt-get')) return;
  log('OpenSSH is not installed; unpacking a private copy in build/openssh');
  mkdirSync(`${projectDirectory}/build`, { recursive: true });
  const workDirectory = mkdtempSync(`${privateCopyDirectory}-`);
  try {
    // The rename comes last, so that an interrupted run leaves no partial copy in use.
    if (download(workDirectory) && unpack(workDirectory)) {
      renameSync(`${workDirectory}/root`, privateCopyDirectory);
    } else {
      log('could not get OpenSSH from the package archives');
    }
  } finally {
    rmSync(workDirectory, { recursive: true, force: true });
  }
}

/**
 * Appends the private copy, if any, to PATH. The copy comes last so that this system's own
 * programs take precedence.
 */
export function addOpenSshToPath() {
  if (existsSync(privateCopyDirectory)) process.env.PATH += `:${privateCopyDirectory}/wrappers`;
}

/**
 * Downloads OpenSSH and the libraries that this system lacks. apt chooses the libraries, because
 * they differ between releases.
 * @param {string} workDirectory
 */
function download(workDirectory) {
  const timeouts = ['-o', 'Acquire::Retries=1', '-o', 'Acquire::http::Timeout=20'];
  const apt = ['apt-get', '-qq', ...preparePrivateApt(workDirectory), ...timeouts];
  // The update fails if any repository is unreachable. Ignore that failure, because the other
  // repositories may be enough.
  run([...apt, 'update']);
  const install = ['install', '--download-only', '--reinstall', '--no-install-recommends'];
  return run([...apt, ...install, 'openssh-server', 'openssh-client']);
}

/** @param {string} workDirectory */
function unpack(workDirectory) {
  const archives = `${workDirectory}/cache/archives`;
  const root = `${workDirectory}/root`;
  const packages = readdirSync(archives).filter((name) => /^(openssh|lib|zlib).*\.deb$/.test(name));
  if (!packages.every((name) => run(['dpkg-deb', '-x', `${archives}/${name}`, root]))) return false;
  mkdirSync(`${root}/wrappers`, { recursive: true });
  for (const [name, directory] of Object.entries(directoryByProgram)) {
    const options = name === 'sshd' ? helperOptions(root) : '';
    writeFileSync(`${root}/wrappers/${name}`, formatWrapper(`${directory}/${name}`, options), {
      mode: 0o755,
    });
  }
  return existsSync(`${root}/usr/sbin/sshd`);
}

/**
 * Returns the sshd options that point to the unpacked copies of its helper programs. OpenSSH 9.8
 * and later run the helpers by absolute path.
 *
 * @param {string} root The directory into which the packages were unpacked.
 */
function helperOptions(root) {
  const helpers = { SshdSessionPath: 'sshd-session', SshdAuthPath: 'sshd-auth' };
  return Object.entries(helpers)
    .filter(([, name]) => existsSync(`${root}/usr/lib/openssh/${name}`))
    .map(([option, name]) => `-o "${option}=\\"$root/usr/lib/openssh/${name}\\"" `)
    .join('');
}

/**
 * Returns the text of a script that runs `program`. The script locates the program relative to the
 * script's own path, so that the checkout can be moved.
 * @param {string} program
 * @param {string} options
 */
function formatWrapper(program, options) {
  const triplet = readOutput(['cc', '-print-multiarch'])?.trim() ?? '';
  return `#!/bin/sh
root=\${0%/*}/..
export LD_LIBRARY_PATH="$root/usr/lib/${triplet}:$root/lib/${triplet}"
exec "$root/${program}" ${options}"$@"
`;
}
