/**
 * Turns a host with its own root filesystem into one that cannot mount a caller's files. The
 * restrictions apply to logins through a second sshd.
 */
import { readFileSync } from 'node:fs';
import type { HostInfo } from './configuration.ts';
import { ports } from './network.ts';
import { projectDirectory } from './project-paths.ts';

/**
 * - `container` resembles a rented one: a root login with Docker's capabilities, a seccomp filter,
 *   no FUSE and no UDP.
 * - `locked` refuses user namespaces, by means of a chroot, and shows the setting with which Ubuntu
 *   24.04 does so. It has no real AppArmor.
 */
export const hostRestrictions = ['container', 'locked'] as const;

type HostRestriction = (typeof hostRestrictions)[number];

const PORT = 2201;
const DOCKER_CAPABILITIES =
  'chown dac_override fowner fsetid kill setgid setuid setpcap net_bind_service net_raw sys_chroot mknod audit_write setfcap';

/** Returns the shell script that root must run on the host. */
export function buildRestrictionScript(host: HostInfo, restriction: HostRestriction): string {
  const sshd = `/usr/sbin/sshd -f ${host.directory}/sshd_config -p ${PORT}`;
  return restriction === 'container' ? confine(sshd) : lock(sshd);
}

function confine(sshd: string): string {
  const filter = readFileSync(`${projectDirectory}/tools/lab/deny-namespaces.c`, 'utf8');
  const capabilities = ['-all', ...DOCKER_CAPABILITIES.split(' ').map((name) => `+${name}`)].join();
  return `set -e; cc -x c -o /bin/deny-namespaces - <<'END'\n${filter}END
    rm /dev/fuse; touch /.dockerenv; ip rule add ipproto 17 blackhole
    deny-namespaces /usr/bin/setpriv --inh-caps=-all --bounding-set=${capabilities} ${sshd}`;
}

function lock(sshd: string): string {
  return `unshare -m sh -ec '
    mkdir -p /run/kernel/random; cd /proc/sys/kernel; cp osrelease pid_max overflow?id /run/kernel
    mount --bind random /run/kernel/random; echo 1 >/run/kernel/apparmor_restrict_unprivileged_userns
    mount --rbind /run/kernel /proc/sys/kernel; mount --rbind / /mnt; chroot /mnt ${sshd}'`;
}

/** Returns the lines that must precede the lab's ssh_config, so that logins go to that sshd. */
export function formatRestrictedLogin(host: HostInfo, restriction: HostRestriction): string {
  const options = [`Port ${PORT}`, `HostKeyAlias [${host.address}]:${ports.ssh}`];
  if (restriction === 'container') options.push('User root');
  return `Host ${host.name}\n${options.map((option) => `  ${option}\n`).join('')}`;
}
