/**
 * Turns a host with its own root filesystem into one that cannot mount a caller's files. The
 * restrictions apply to logins through a second sshd.
 */
import { readFileSync } from 'node:fs';
import type { HostInfo } from './configuration.ts';
import { ports } from './network.ts';
import { projectDirectory } from './project-paths.ts';

/**
 * The kinds of restricted host:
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
/** The set in `DOCKER_CAPABILITIES`, as /proc shows it. */
const DOCKER_CAPABILITY_MASK = 'a80425fb';

/** Returns the shell script that root must run on the host. */
export function buildRestrictionScript(host: HostInfo, restriction: HostRestriction): string {
  return restriction === 'container' ? confine(host) : lock(formatSshd(host));
}

/**
 * Returns the shell script with which root restarts a container, as a provider does: its processes
 * end, dsh and the profile are erased, and it gets another host name. Other directories survive.
 */
export function buildRestartScript(host: HostInfo, hostname: string): string {
  return `set -e; list() { grep -ls '^CapBnd:.*${DOCKER_CAPABILITY_MASK}' /proc/[0-9]*/status | cut -d/ -f3; }
    while [ "$(list)" ]; do kill -KILL $(list) 2>/dev/null || :; sleep 0.1; done
    rm -rf /var/tmp/dsh-0 /tmp/dsh-0* /root/.{local,config,cache}; cp /etc/skel/.bashrc /root
    echo ${hostname} >/proc/sys/kernel/hostname; ${formatConfinedSshd(host)}`;
}

function confine(host: HostInfo): string {
  const filter = readFileSync(`${projectDirectory}/tools/lab/deny-namespaces.c`, 'utf8');
  return `set -e; cc -x c -o /bin/deny-namespaces - <<'END'\n${filter}END
    rm /dev/fuse; touch /.dockerenv; ip rule add ipproto 17 blackhole
    ${formatConfinedSshd(host)}`;
}

function formatConfinedSshd(host: HostInfo): string {
  const capabilities = ['-all', ...DOCKER_CAPABILITIES.split(' ').map((name) => `+${name}`)].join();
  return `deny-namespaces /usr/bin/setpriv --inh-caps=-all --bounding-set=${capabilities} ${formatSshd(host)}`;
}

function formatSshd(host: HostInfo): string {
  return `/usr/sbin/sshd -f ${host.directory}/sshd_config -p ${PORT}`;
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
