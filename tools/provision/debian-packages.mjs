/** The Debian packages that tests and benchmarks use. `provision.mjs` installs them. */
import { existsSync } from 'node:fs';
import { read } from '../build/process.mjs';

/**
 * A package, and optionally a program or file whose presence shows that it is installed.
 * @typedef {{ name: string, program?: string, file?: string }} DebianPackage
 */

/** What the lab needs for hosts in network namespaces that compile. */
export const hostPackages = [
  { name: 'gcc', program: 'gcc' },
  // Has the C headers; gcc only recommends it, and recommended packages are not installed.
  { name: 'libc6-dev', file: '/usr/include/stdio.h' },
  { name: 'make', program: 'make' },
  { name: 'openssh-server', program: 'sshd' },
  { name: 'openssh-client', program: 'ssh' },
  { name: 'iproute2', program: 'ip' },
  { name: 'xz-utils', program: 'xz' },
];

/** What a build of the Linux kernel needs as well. */
export const kernelPackages = [
  { name: 'linux-source' },
  { name: 'flex', program: 'flex' },
  { name: 'bison', program: 'bison' },
  { name: 'bc', program: 'bc' },
];

/** Virtual machines that share a directory by NFS. */
export const nfsPackages = [
  { name: 'user-mode-linux', program: 'linux.uml' },
  { name: 'nfs-kernel-server', program: 'rpc.nfsd' },
  { name: 'nfs-common', program: 'mount.nfs4' },
  { name: 'kmod', program: 'insmod' },
];

/** What `npm run test:all` needs. */
export const packagesOfTests = [
  ...hostPackages,
  ...nfsPackages,
  { name: 'rsh-redone-server', program: 'in.rshd' },
  { name: 'rsh-redone-client', program: 'rsh-redone-rsh' },
  { name: 'nftables', program: 'nft' },
  { name: 'bindfs', program: 'bindfs' },
  { name: 'systemd', program: 'systemctl' },
  { name: 'rsync', program: 'rsync' },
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
  { name: 'perl', program: 'prove' },
  { name: 'procps', program: 'ps' },
  { name: 'python3', program: 'python3' },
  { name: 'python3-pytest', file: '/usr/lib/python3/dist-packages/pytest' },
  { name: 'python3-pytest-xdist', file: '/usr/lib/python3/dist-packages/xdist' },
  { name: 'stress-ng', program: 'stress-ng' },
  { name: 'clang-format', program: 'clang-format' },
  { name: 'shellcheck', program: 'shellcheck' },
  { name: 'valgrind', program: 'valgrind' },
  { name: 'strace', program: 'strace' },
  { name: 'prometheus', program: 'promtool' },
  { name: 'chromium', program: 'chromium' },
  { name: 'gawk', program: 'gawk' },
  { name: 'snakemake', program: 'snakemake' },
  { name: 'cargo', program: 'cargo' },
  { name: 'golang-go', program: 'go' },
  // For the archive, and hosts that have nothing but Debian.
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
 * The names of packages that are not there.
 * @param {readonly DebianPackage[]} requirements
 */
export function listMissing(requirements) {
  return requirements.filter((each) => !isPresent(each)).map(({ name }) => name);
}

/**
 * The line that tells the user how to get these packages.
 * @param {readonly string[]} names
 */
export function explainMissing(names) {
  return `missing Debian packages; as root, run: npm run provision -- ${names.join(' ')}`;
}

/**
 * Its program, or a file, shows that it is there, however it was installed.
 * @param {DebianPackage} requirement
 */
function isPresent({ name, program, file }) {
  if (program) return isOnPath(program);
  if (file) return existsSync(file);
  return read(['dpkg-query', '-W', '-f', '${db:Status-Status}', name]) === 'installed';
}

/**
 * Also looks in the directories that only root has on its PATH.
 * @param {string} program
 */
export function isOnPath(program) {
  const places = [...(process.env.PATH ?? '').split(':'), '/usr/sbin', '/sbin'];
  return places.some((place) => existsSync(`${place}/${program}`));
}
