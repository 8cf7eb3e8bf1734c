/**
 * Turns a host of a netns lab (`netns.ts`) into a virtual machine with Debian's kernel, systemd,
 * logind and PAM.
 *
 * QEMU runs inside the host's namespaces, in place of its sshd, and takes over its link. So the lab
 * cuts, slows, freezes and kills it like any other host, and starting the host boots it. The lab runs
 * commands through a second, private network interface, which link faults do not affect.
 */
import { copyFileSync, existsSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { execa } from 'execa';
import type { ProgramSpec } from './background-program.ts';
import { type HostInfo, shellQuote } from './configuration.ts';
import type { HostBackend } from './host-backend.ts';
import { runIpCommands } from './netns-bridge.ts';
import { ports } from './network.ts';
import { projectDirectory } from './project-paths.ts';
import { runCommand } from './run-command.ts';

/**
 * The time limit for booting. The CPU is emulated, so that the lab also works where KVM does not,
 * and the system may be busy.
 */
export const BOOT_TIMEOUT_MS = 600_000;

/** The root filesystem and the image files, which `tools/provision/vm-image.mjs` creates. */
const rootfs = `${projectDirectory}/build/debian-vm`;
const image = {
  kernel: `${rootfs}/vmlinuz`,
  initrd: `${rootfs}/initrd.img`,
  disk: `${rootfs}/disk.ext4`,
};

/**
 * Creates the disk and the network of the host whose init process has the given PID.
 *
 * @throws If the image has not been provisioned.
 */
export async function prepareVm(host: HostInfo, initPid: number): Promise<void> {
  if (!existsSync(image.disk)) {
    throw new Error(
      'the virtual machine has no image; as root, run: npm run provision -- vm-image',
    );
  }
  await execa`qemu-img create -f qcow2 -F raw -b ${image.disk} ${host.directory}/disk`;
  copyFileSync(`${projectDirectory}/tools/lab/vm-init`, `${dirname(host.directory)}/vm-init`);
  await runIpCommands(initPid, [
    'address flush dev eth0',
    'link add bridge up type bridge',
    'link set eth0 master bridge',
    'tuntap add guest mode tap',
    'link set guest master bridge up',
  ]);
  writeLoginScript(host, initPid);
}

/** Describes the QEMU process of a host. It is ready once systemd lets all users log in. */
export function vmProgramSpec(host: HostInfo): ProgramSpec {
  const labDirectory = dirname(host.directory);
  const kernelParameters = [
    'root=/dev/vda rw console=ttyS0 quiet net.ifnames=0',
    // These checks and mitigations are slow or unreliable under emulation.
    'mitigations=off no_timer_check cryptomgr.notests',
    `LAB=${labDirectory} LAB_HOST=${host.name} LAB_ADDRESS=${host.address}`,
  ];
  const forwarding = `hostfwd=tcp:127.0.0.1:${ports.ssh}-:${ports.ssh}`;
  const probe = [loginScript(host), 'systemctl', 'is-active', 'multi-user.target'];
  return {
    file: 'qemu-system-x86_64',
    arguments: [
      ['-nodefaults', '-cpu', 'Nehalem', '-m', '1536', '-device', 'virtio-rng'],
      ['-display', 'none', '-serial', 'stdio'],
      ['-kernel', image.kernel, '-initrd', image.initrd, '-append', kernelParameters.join(' ')],
      ['-drive', `file=${host.directory}/disk,if=virtio,cache=unsafe`],
      ['-virtfs', `local,path=${labDirectory},mount_tag=lab,security_model=passthrough`],
      ['-nic', 'tap,model=virtio,ifname=guest,script=no,downscript=no'],
      ['-nic', `user,model=virtio,restrict=on,${forwarding}`],
    ].flat(),
    environment: process.env,
    log: `${host.directory}/sshd.log`,
    startupTimeoutMs: BOOT_TIMEOUT_MS,
    isReady: async () => (await runCommand(probe)).status === 0,
  };
}

/**
 * Returns a backend that runs commands in the guest if the host is a virtual machine, or else
 * `backend`.
 */
export function routeCommandsToVm(host: HostInfo, backend: HostBackend): HostBackend {
  const script = loginScript(host);
  return existsSync(script) ? { ...backend, wrapCommand: (argv) => [script, ...argv] } : backend;
}

/** Writes a script that runs its arguments in a login of root, and passes on its environment. */
function writeLoginScript(host: HostInfo, initPid: number): void {
  const ssh = [
    ['nsenter', `--target=${initPid}`, '--net'],
    ['ssh', '-F', `${dirname(host.directory)}/ssh_config`, '-oConnectTimeout=30'],
    [`-oHostKeyAlias=[${host.address}]:${ports.ssh}`, '-oKexAlgorithms=curve25519-sha256'],
  ].flat();
  const script = `#!/bin/bash
[ -t 0 ] && terminal=-t
exec ${ssh.map(shellQuote).join(' ')} $terminal 127.0.0.1 "$(export -p); cd / && exec \${*@Q}"
`;
  writeFileSync(loginScript(host), script, { mode: 0o755 });
}

function loginScript(host: HostInfo): string {
  return `${host.directory}/login`;
}
