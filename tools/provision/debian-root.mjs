/**
 * Creates minimal Debian root filesystems with sshd. A test cluster (`tools/lab`) uses them for
 * hosts that must share no files with the underlying system. `build/debian` uses the underlying system's
 * Debian release and has a compiler. `build/debian-other` uses a different release and has no
 * compiler. `build/debian-workloads` has the programs of `tools/lab/workloads.ts`, and
 * `build/debian-applications` has database servers and Jupyter. `build/debian-minbase` has only sshd,
 * and `build/debian-uutils` has the coreutils that Ubuntu 26.04 uses.
 * All come from the underlying system's apt repositories. Must run as the root user.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { extname } from 'node:path';
import { projectDirectory, readOutput, run, log } from '../build/process.mjs';

const basePackages = ['openssh-server', 'iproute2', 'uidmap'];
// systemd-tmpfiles is included because it cleans /tmp on most systems.
const buildPackages = ['gcc', 'libc6-dev', 'make', 'systemd-standalone-tmpfiles'];
// Common developer tools (`test/fixtures/everyday-commands.txt`).
const developerTools = 'ed g++ git python3-venv rsync sqlite3 unzip vim-tiny xz-utils zip'.split(
  ' ',
);
// What the workloads of `tools/lab/workloads.ts` need, what the build benchmarks need, and the tools
// that dsh is compared with.
const workloadPackages = [
  ...'autoconf cargo g++ gcc git libc6-dev make python3-pandas python3-pytest'.split(' '),
  ...'automake bc bison cmake flex libtool meson xz-utils'.split(' '),
  ...'distcc distcc-pump icecc rsync sshfs'.split(' '),
];
// The servers and clients of `test/e2e/localhost/applications.test.ts`.
const applicationPackages = [
  ...'postgresql python3-psycopg2 python3-pytest-xdist python3-redis redis-server'.split(' '),
  ...'entr jupyter-notebook time'.split(' '),
];

/** Suffix of the file that records which packages a root filesystem was created with. */
const PACKAGE_LIST_SUFFIX = '.packages';

/** Creates `build/debian` if needed, and resolves to whether it exists. */
export function ensureDefaultRoot() {
  return ensureDebianRoot('debian', [
    ...basePackages,
    ...buildPackages,
    ...developerTools,
    'bubblewrap',
  ]);
}

/** Creates `build/debian-other` if needed, and resolves to whether it exists. */
export function ensureOtherRoot() {
  const release = readHostRelease() === 'trixie' ? 'bookworm' : 'trixie';
  return ensureDebianRoot('debian-other', [...basePackages, 'apparmor'], release);
}

/** Creates `build/debian-minbase` if needed, and resolves to whether it exists. */
export function ensureMinbaseRoot() {
  return ensureDebianRoot('debian-minbase', ['openssh-server']);
}

/** Creates `build/debian-uutils` if needed, and resolves to whether it exists. */
export function ensureUutilsRoot() {
  return ensureDebianRoot('debian-uutils', ['rust-coreutils'], 'forky');
}

/** Creates `build/debian-applications` if needed, and resolves to whether it exists. */
export function ensureApplicationRoot() {
  return ensureDebianRoot('debian-applications', [...basePackages, ...applicationPackages]);
}

/**
 * Creates `build/debian-workloads` if needed, and resolves to whether it exists. It has this
 * Node.js, and `/srv/node-project` is `tools/lab/node-project` with the npm packages installed.
 */
export async function ensureWorkloadRoot() {
  if (!(await ensureDebianRoot('debian-workloads', [...basePackages, ...workloadPackages]))) {
    return false;
  }
  const rootfs = `${projectDirectory}/build/debian-workloads`;
  if (!existsSync(`${rootfs}/usr/bin/node`)) cpSync(process.execPath, `${rootfs}/usr/bin/node`);
  const source = `${projectDirectory}/tools/lab/node-project`;
  const target = `${rootfs}/srv/node-project`;
  const isCurrent = run([
    'cmp',
    '-s',
    `${source}/package-lock.json`,
    `${target}/package-lock.json`,
  ]);
  // npm writes this file when an installation is complete.
  if (isCurrent && existsSync(`${target}/node_modules/.package-lock.json`)) return true;
  cpSync(source, target, { recursive: true });
  const options = ['--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error'];
  return run(['npm', 'ci', `--prefix=${target}`, ...options]);
}

/**
 * Creates `build/NAME` with the given packages if needed, and resolves to whether it exists.
 * @param {string} name
 * @param {readonly string[]} packages
 * @param release A code name such as `bookworm`. Default: that of the underlying system.
 */
export async function ensureDebianRoot(name, packages, release = readHostRelease()) {
  if (isUpToDate(name, packages)) return true;
  const sourceLists = ['/etc/apt/sources.list.d/debian.sources', '/etc/apt/sources.list'];
  const sourceList = sourceLists.find((file) => existsSync(file));
  const canCreate =
    process.getuid?.() === 0 && sourceList && release && readOutput(['mmdebstrap', '--version']);
  if (!canCreate) return false;
  mkdirSync(`${projectDirectory}/build`, { recursive: true });
  return createRootFilesystem(name, release, writeSourceList(name, release, sourceList), packages);
}

function readHostRelease() {
  return /^VERSION_CODENAME=(.*)$/m.exec(readFileSync('/etc/os-release', 'utf8'))?.[1] ?? '';
}

/**
 * Returns whether the root filesystem exists and was created with the same packages.
 * @param {string} name
 * @param {readonly string[]} packages
 */
function isUpToDate(name, packages) {
  const packageList = `${projectDirectory}/build/${name}${PACKAGE_LIST_SUFFIX}`;
  return existsSync(packageList) && readFileSync(packageList, 'utf8') === packages.join(' ');
}

/**
 * Creates `build/NAME` with mmdebstrap, and resolves to whether that succeeded.
 * @param {string} name
 * @param {string} release
 * @param {string} sourceList The path of an apt source list.
 * @param {readonly string[]} packages
 */
async function createRootFilesystem(name, release, sourceList, packages) {
  const rootfs = `${projectDirectory}/build/${name}`;
  log(`creating a minimal Debian ${release} in ${rootfs}`);
  rmSync(`${rootfs}.new`, { recursive: true, force: true });
  // A system whose mirror is a snapshot has this setting, which mmdebstrap does not inherit.
  const validity = readOutput(['apt-config', 'dump', 'Acquire::Check-Valid-Until'])?.trim();
  const args = [
    '--quiet',
    ...(validity ? [`--aptopt=${validity}`] : []),
    '--variant=minbase',
    '--dpkgopt=force-unsafe-io',
    `--include=${packages.join(',')}`,
  ];
  const child = spawn('mmdebstrap', [...args, release, `${rootfs}.new`, sourceList], {
    stdio: 'inherit',
  });
  const [status] = await once(child, 'close');
  if (status !== 0) return false;
  rmSync(rootfs, { recursive: true, force: true });
  renameSync(`${rootfs}.new`, rootfs);
  writeFileSync(`${rootfs}${PACKAGE_LIST_SUFFIX}`, packages.join(' '));
  return true;
}

/**
 * Writes a copy of the apt source list `sourceList` that selects `release`, and returns its path.
 *
 * @param {string} name
 * @param {string} release
 * @param {string} sourceList
 */
function writeSourceList(name, release, sourceList) {
  const file = `${projectDirectory}/build/${name}${extname(sourceList)}`;
  writeFileSync(file, readFileSync(sourceList, 'utf8').replaceAll(readHostRelease(), release));
  return file;
}
