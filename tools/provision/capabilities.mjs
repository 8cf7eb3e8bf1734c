/**
 * What tests need from the machine and no package provides. In a container, even root may lack some
 * of it.
 */
import { accessSync, constants, existsSync, mkdirSync, readFileSync, rmdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { projectDirectory, read } from '../build/process.mjs';

/** A probe for each ability. None of them leaves a trace. */
export const abilities = {
  root: isRoot,
  // Everything that a host of a netns lab needs.
  namespaces: () =>
    canUnshare(ofHost, 'ip link add bridge type bridge && ip link add cable type veth'),
  'privileged-namespaces': () => canUnshare(ofHost),
  'user-namespaces': () => canUnshare(['--map-root-user', '--mount']),
  fuse: canMountFuse,
  // A container or Yama may forbid ptrace.
  strace: () => read(['strace', '-o', '/dev/null', 'true']) !== undefined,
  'cpu-quota': canLimitCpu,
  'cgroup-v1': () => ['cpu/cgroup.procs', 'memory/memory.limit_in_bytes'].every(isWritableCgroup),
  'debian-root': () =>
    ['debian', 'debian-other'].every((name) => existsSync(`${projectDirectory}/build/${name}`)),
};

const ofHost = ['--net', '--uts', '--mount', '--mount-proc', '--pid', '--fork'];

function isRoot() {
  return process.getuid?.() === 0;
}

/** @param {readonly string[]} options */
function canUnshare(options, script = 'true') {
  return read(['unshare', ...options, 'sh', '-c', script, 'sh', tmpdir()]) !== undefined;
}

/** In a mount namespace of its own: directly as root, and in a user namespace otherwise. */
function canMountFuse() {
  const options = 'fd=3,rootmode=40000,user_id=0,group_id=0';
  const script = `mount -cin -t fuse -o ${options} probe "$1" 3<>/dev/fuse`;
  return canUnshare(isRoot() ? ['--mount'] : ['--map-root-user', '--mount'], script);
}

/** @param {string} file */
function isWritableCgroup(file) {
  try {
    accessSync(`/sys/fs/cgroup/${file}`, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

/** Checks both versions of cgroups. */
function canLimitCpu() {
  const root = '/sys/fs/cgroup';
  return canMakeFolder(`${root}/cpu`) || (hasCpuController(root) && canMakeFolder(root));
}

/** @param {string} root */
function hasCpuController(root) {
  return (
    isWritableCgroup('cgroup.subtree_control') &&
    readFileSync(`${root}/cgroup.controllers`, 'utf8').split(/\s/).includes('cpu')
  );
}

/** @param {string} parent */
function canMakeFolder(parent) {
  const folder = `${parent}/dsh-test-${process.pid}`;
  try {
    mkdirSync(folder);
    rmdirSync(folder);
    return true;
  } catch {
    return false;
  }
}
