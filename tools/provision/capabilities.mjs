/**
 * Probes this system for the kernel features and privileges that tests need. No package can
 * provide these capabilities, and in a container even the root user may lack some of them.
 */
import { accessSync, constants, existsSync, mkdirSync, readFileSync, rmdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { projectDirectory, readOutput } from '../build/process.mjs';

/** A probe for each capability, by vitest tag name. The probes have no lasting side effects. */
export const capabilityProbes = {
  root: isRootUser,
  // A container may run as a user ID that has no entry in /etc/passwd, and ssh then refuses to start.
  'user-name': () => readOutput(['id', '-un']) !== undefined,
  // Checks that the namespaces and network devices for a test cluster (`tools/lab/netns.ts`) can be
  // created.
  namespaces: () =>
    canUnshare(labHostNamespaces, 'ip link add bridge type bridge && ip link add cable type veth'),
  'privileged-namespaces': () => canUnshare(labHostNamespaces),
  'user-namespaces': () => canUnshare(['--map-root-user', '--mount']),
  // Older versions of util-linux can map the user only to root.
  'unshare-keep-caps': () => /--keep-caps/.test(readOutput(['unshare', '--help']) ?? ''),
  fuse: canMountFuse,
  // Since Linux 6.7, a user namespace can have its own interpreters for foreign programs.
  'private-binfmt': () =>
    canUnshare(['--map-root-user', '--mount'], 'mount -n -t binfmt_misc none "$1"'),
  'loop-devices': () => isRootUser() && existsSync('/dev/loop-control'),
  // A container or Yama may forbid ptrace.
  strace: () => readOutput(['strace', '-o', '/dev/null', 'true']) !== undefined,
  'cap-sys-ptrace': () => /^Effective.*sys_ptrace/m.test(readOutput(['setpriv', '-dd']) ?? ''),
  'uniform-devices': hasUniformDevices,
  // Since Linux 5.14, /proc shows the inode number of an open file.
  'fdinfo-inodes': () => /^ino:/m.test(readOutput(['cat', '/proc/self/fdinfo/1']) ?? ''),
  'cpu-quota': canLimitCpu,
  'cgroup-v1': () =>
    ['cpu/cgroup.procs', 'memory/memory.limit_in_bytes'].every(isCgroupFileWritable),
  // A shallow clone lacks the earlier releases (`test/fixtures/releases/builds.ts`).
  'git-history': () =>
    readOutput(['git', '-C', projectDirectory, 'cat-file', '-t', '0b923713']) !== undefined,
  // The minimal Debian root filesystems for lab hosts (debian-root.mjs).
  'debian-root': () => existsSync(`${projectDirectory}/build/debian`),
  'uutils-root': () => existsSync(`${projectDirectory}/build/debian-uutils`),
  'other-debian-root': () => existsSync(`${projectDirectory}/build/debian-other`),
  'minbase-root': () => existsSync(`${projectDirectory}/build/debian-minbase`),
  'workload-root': () =>
    existsSync(`${projectDirectory}/build/debian-workloads/srv/node-project/node_modules`),
  'application-root': () => existsSync(`${projectDirectory}/build/debian-applications`),
  'vm-image': () => existsSync(`${projectDirectory}/build/debian-vm/disk.ext4`),
  // Link profiles with a delay (`tools/lab/link.ts`).
  'tap-devices': () => canUnshare(['--net'], 'ip tuntap add tap mode tap'),
};

const labHostNamespaces = ['--net', '--uts', '--mount', '--mount-proc', '--pid', '--fork'];

function isRootUser() {
  return process.getuid?.() === 0;
}

/**
 * Returns whether `unshare` with these options can run `script`, which gets the temporary directory
 * as `$1`.
 *
 * @param {readonly string[]} options
 */
function canUnshare(options, script = 'true') {
  return readOutput(['unshare', ...options, 'sh', '-c', script, 'sh', tmpdir()]) !== undefined;
}

/**
 * Tries a FUSE mount in a new mount namespace. Unless the current user is root, it also creates a
 * user namespace.
 */
function canMountFuse() {
  const options = 'fd=3,rootmode=40000,user_id=0,group_id=0';
  const script = `mount -cin -t fuse -o ${options} probe "$1" 3<>/dev/fuse`;
  return canUnshare(isRootUser() ? ['--mount'] : ['--map-root-user', '--mount'], script);
}

/**
 * Returns whether a temporary file has the same device number as its directory. On overlayfs, it
 * may not.
 */
function hasUniformDevices() {
  const script = 'file=$(mktemp); stat -Lc %d "$file" "${file%/*}"; rm "$file"';
  const [file, directory] = readOutput(['sh', '-c', script])?.split('\n') ?? [];
  return file === directory;
}

/**
 * Returns whether a file below /sys/fs/cgroup is writable.
 * @param {string} file
 */
function isCgroupFileWritable(file) {
  try {
    accessSync(`/sys/fs/cgroup/${file}`, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

/** Returns whether a cgroup with a CPU limit can be created, under cgroup v1 or v2. */
function canLimitCpu() {
  const cgroupMount = '/sys/fs/cgroup';
  return (
    canCreateDirectory(`${cgroupMount}/cpu`) ||
    (hasCpuController(cgroupMount) && canCreateDirectory(cgroupMount))
  );
}

/** @param {string} cgroupMount */
function hasCpuController(cgroupMount) {
  return (
    isCgroupFileWritable('cgroup.subtree_control') &&
    readFileSync(`${cgroupMount}/cgroup.controllers`, 'utf8').split(/\s/).includes('cpu')
  );
}

/** @param {string} parent */
function canCreateDirectory(parent) {
  const directory = `${parent}/dsh-test-${process.pid}`;
  try {
    mkdirSync(directory);
    rmdirSync(directory);
    return true;
  } catch {
    return false;
  }
}
