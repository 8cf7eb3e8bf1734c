/**
 * Lists the Debian packages that tests and benchmarks use, and detects which are missing.
 * `provision.mjs` installs them.
 */
import { existsSync } from 'node:fs';
import { readOutput } from '../build/process.mjs';

/**
 * A package, and optionally a program or file whose presence shows that it is installed.
 * @typedef {{ name: string, program?: string, file?: string }} DebianPackage
 */

/**
 * The packages that the lab needs to run compile jobs. The lab is a test cluster whose hosts are
 * network namespaces on one system.
 */
export const labPackages = [
  { name: 'gcc', program: 'gcc' },
  // Provides the C headers. The gcc package only recommends libc6-dev, and provision.mjs does not
  // install recommended packages.
  { name: 'libc6-dev', file: '/usr/include/stdio.h' },
  { name: 'make', program: 'make' },
  { name: 'openssh-server', program: 'sshd' },
  { name: 'openssh-client', program: 'ssh' },
  { name: 'iproute2', program: 'ip' },
  { name: 'xz-utils', program: 'xz' },
];

/** The additional packages that `npm run fuzz` needs. */
export const fuzzPackages = [{ name: 'clang', program: 'clang' }, { name: 'libclang-rt-dev' }];

/** The packages for virtual machines that share a directory over NFS. */
export const nfsPackages = [
  { name: 'user-mode-linux', program: 'linux.uml' },
  { name: 'nfs-kernel-server', program: 'rpc.nfsd' },
  { name: 'nfs-common', program: 'mount.nfs4' },
  { name: 'kmod', program: 'insmod' },
];

/** The packages that create and run the lab's virtual machine. */
export const vmPackages = [
  ...labPackages,
  { name: 'mmdebstrap', program: 'mmdebstrap' },
  { name: 'e2fsprogs', program: 'mke2fs' },
  { name: 'qemu-system-x86', program: 'qemu-system-x86_64' },
  { name: 'qemu-utils', program: 'qemu-img' },
];

/** The packages that are provisioned for any selection of tests, because shared fixtures use them. */
export const basicPackages = [
  ...labPackages,
  { name: 'nftables', program: 'nft' },
  { name: 'procps', program: 'ps' },
  { name: 'python3', program: 'python3' },
  { name: 'rsync', program: 'rsync' },
];

/** The packages that the tests need, apart from those of the virtual machine. */
export const testPackages = [
  ...basicPackages,
  ...nfsPackages,
  { name: 'rsh-redone-server', program: 'in.rshd' },
  { name: 'rsh-redone-client', program: 'rsh-redone-rsh' },
  { name: 'bindfs', program: 'bindfs' },
  { name: 'btrfs-progs', program: 'mkfs.btrfs' },
  { name: 'acl', program: 'setfacl' },
  { name: 'curl', program: 'curl' },
  { name: 'parallel', program: 'parallel' },
  { name: 'pdsh', program: 'pdsh' },
  { name: 'distcc', program: 'distcc' },
  { name: 'ansible-core', program: 'ansible' },
  { name: 'bash', program: 'bash' },
  { name: 'bash-completion', file: '/usr/share/bash-completion/bash_completion' },
  { name: 'zsh', program: 'zsh' },
  { name: 'fish', program: 'fish' },
  { name: 'netcat-openbsd', program: 'nc.openbsd' },
  { name: 'telnet', program: 'telnet' },
  { name: 'tmux', program: 'tmux' },
  { name: 'vim-tiny', program: 'vi' },
  { name: 'less', program: 'less' },
  { name: 'man-db', program: 'man' },
  { name: 'mandoc', program: 'mandoc' },
  { name: 'cmake', program: 'cmake' },
  { name: 'ninja-build', program: 'ninja' },
  { name: 'meson', program: 'meson' },
  { name: 'ccache', program: 'ccache' },
  { name: 'sccache', program: 'sccache' },
  { name: 'perl', program: 'prove' },
  { name: 'python3-pytest', file: '/usr/lib/python3/dist-packages/pytest' },
  { name: 'python3-pytest-xdist', file: '/usr/lib/python3/dist-packages/xdist' },
  { name: 'stress-ng', program: 'stress-ng' },
  { name: 'fio', program: 'fio' },
  { name: 'clang', program: 'clang' },
  { name: 'clang-format', program: 'clang-format' },
  { name: 'shellcheck', program: 'shellcheck' },
  { name: 'valgrind', program: 'valgrind' },
  { name: 'strace', program: 'strace' },
  { name: 'prometheus', program: 'promtool' },
  { name: 'chromium', program: 'chromium' },
  { name: 'busybox-static' },
  { name: 'gawk', program: 'gawk' },
  { name: 'snakemake', program: 'snakemake' },
  { name: 'cargo', program: 'cargo' },
  { name: 'golang-go', program: 'go' },
  // For the release archive, and for lab hosts with their own minimal Debian.
  { name: 'gcc-aarch64-linux-gnu', program: 'aarch64-linux-gnu-gcc' },
  { name: 'libc6-dev-arm64-cross' },
  { name: 'qemu-user-static', program: 'qemu-aarch64-static' },
  { name: 'mmdebstrap', program: 'mmdebstrap' },
  { name: 'slurm-wlm', program: 'srun' },
  { name: 'dpkg', program: 'dpkg-deb' },
  // Unpacks Debian's source packages.
  { name: 'dpkg-dev', program: 'dpkg-source' },
];

/**
 * Returns the names of the packages that are not installed.
 * @param {readonly DebianPackage[]} requirements
 */
export function listMissingPackages(requirements) {
  return requirements.filter((each) => !isPresent(each)).map(({ name }) => name);
}

/**
 * Returns a message that tells the user how to install the given packages.
 * @param {readonly string[]} names
 */
export function formatMissingPackagesMessage(names) {
  return `missing Debian packages; as root, run: npm run provision -- ${names.join(' ')}`;
}

/**
 * Returns whether a package is installed. Checking for its program or file also detects
 * installations outside dpkg.
 * @param {DebianPackage} requirement
 */
function isPresent({ name, program, file }) {
  if (program) return isOnPath(program);
  if (file) return existsSync(file);
  return readOutput(['dpkg-query', '-W', '-f', '${db:Status-Status}', name]) === 'installed';
}

/**
 * Returns whether a program is in PATH, /usr/sbin or /sbin. The last two are usually only in root's
 * PATH.
 * @param {string} program
 */
export function isOnPath(program) {
  const directories = [...(process.env.PATH ?? '').split(':'), '/usr/sbin', '/sbin'];
  return directories.some((directory) => existsSync(`${directory}/${program}`));
}
