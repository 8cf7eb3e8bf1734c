/**
 * Minimal Debians with sshd, the roots of lab hosts that share nothing with this machine. `build/debian`
 * is of this machine's release and has a compiler. `build/debian-other` is of another release and has
 * none. They come from the same archives as this machine's packages. Needs root.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { extname } from 'node:path';
import { projectDirectory, read, say } from '../build/process.mjs';

const packages = ['openssh-server', 'iproute2', 'uidmap'];
// systemd-tmpfiles cleans up /tmp on most machines.
const more = ['gcc', 'libc6-dev', 'make', 'systemd-standalone-tmpfiles'];
// What developers use (`test/fixtures/everyday-commands.txt`).
const tools = 'ed g++ git python3-venv rsync sqlite3 unzip vim-tiny xz-utils zip'.split(' ');

const MADE = '.packages';

/** Makes them once, both at a time; resolves to whether they are there. */
export async function ensureDebianRoots() {
  const made = await Promise.all([
    ensureDebianRoot('debian', [...packages, ...more, ...tools]),
    ensureDebianRoot('debian-other', [...packages, 'apparmor'], { isOtherRelease: true }),
  ]);
  return made.every(Boolean);
}

/**
 * Makes `build/NAME` once, with the `included` packages; resolves to whether it is there.
 * @param {string} name
 * @param {readonly string[]} included
 */
export async function ensureDebianRoot(name, included, { isOtherRelease = false } = {}) {
  if (isMade(name, included)) return true;
  const lists = ['/etc/apt/sources.list.d/debian.sources', '/etc/apt/sources.list'];
  const list = lists.find((file) => existsSync(file));
  const release = /^VERSION_CODENAME=(.*)$/m.exec(readFileSync('/etc/os-release', 'utf8'))?.[1];
  const canMake = process.getuid?.() === 0 && list && release && read(['mmdebstrap', '--version']);
  if (!canMake) return false;
  mkdirSync(`${projectDirectory}/build`, { recursive: true });
  if (!isOtherRelease) return makeRoot(name, release, list, included);
  const other = release === 'trixie' ? 'bookworm' : 'trixie';
  return makeRoot(name, other, listFor(other, release, list), included);
}

/**
 * False if it was made when it had other packages.
 * @param {string} name
 * @param {readonly string[]} included
 */
function isMade(name, included) {
  const list = `${projectDirectory}/build/${name}${MADE}`;
  return existsSync(list) && readFileSync(list, 'utf8') === included.join(' ');
}

/**
 * @param {string} name
 * @param {string} release
 * @param {string} list
 * @param {readonly string[]} included
 */
async function makeRoot(name, release, list, included) {
  const root = `${projectDirectory}/build/${name}`;
  say(`making a minimal Debian ${release} in ${root}`);
  rmSync(`${root}.new`, { recursive: true, force: true });
  const words = ['--quiet', '--variant=minbase', `--include=${included.join(',')}`];
  const child = spawn('mmdebstrap', [...words, release, `${root}.new`, list], { stdio: 'inherit' });
  const [status] = await once(child, 'close');
  if (status !== 0) return false;
  rmSync(root, { recursive: true, force: true });
  renameSync(`${root}.new`, root);
  writeFileSync(`${root}${MADE}`, included.join(' '));
  return true;
}

/**
 * This machine's list of archives, for another release.
 * @param {string} other
 * @param {string} release
 * @param {string} list
 */
function listFor(other, release, list) {
  const file = `${projectDirectory}/build/${other}${extname(list)}`;
  writeFileSync(file, readFileSync(list, 'utf8').replaceAll(release, other));
  return file;
}
