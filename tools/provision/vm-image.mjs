/** Creates the image of the lab's virtual machine (`tools/lab/vm.ts`): Debian 12 with its stock kernel. */
import { existsSync, renameSync, writeFileSync } from 'node:fs';
import { projectDirectory, run } from '../build/process.mjs';
import { ensureDebianRoot } from './debian-root.mjs';

const rootfs = `${projectDirectory}/build/debian-vm`;
const disk = `${rootfs}/disk.ext4`;

const guestPackages = [
  ...'linux-image-amd64 initramfs-tools zstd udev apparmor'.split(' '),
  ...'systemd-sysv libpam-systemd dbus dbus-user-session polkitd'.split(' '),
  ...'openssh-server iproute2 procps uidmap gcc libc6-dev make python3'.split(' '),
];

/** Mounts the lab's directory, which the kernel command line names, and runs the script in it. */
const labUnit = `[Unit]
Description=Join the dsh lab
Before=network.target ssh.service
FailureAction=poweroff-force

[Service]
Type=oneshot
RemainAfterExit=yes
PassEnvironment=LAB LAB_HOST LAB_ADDRESS
StandardOutput=journal+console
ExecStart=sh -ec 'mkdir -p $$LAB; mount -t 9p -o msize=512000 lab $$LAB; . $$LAB/vm-init'

[Install]
RequiredBy=ssh.service
`;

/** Creates the image unless it is up to date, and resolves to whether it exists. Requires root. */
export async function ensureVmImage() {
  if (!(await ensureDebianRoot('debian-vm', guestPackages, 'bookworm'))) return false;
  if (existsSync(disk)) return true;
  writeFileSync(`${rootfs}/etc/systemd/system/lab.service`, labUnit);
  writeFileSync(`${rootfs}/etc/resolv.conf`, '');
  // Under emulation, unpacking the default ramdisk with all drivers would slow down every boot.
  writeFileSync(`${rootfs}/etc/initramfs-tools/conf.d/lab`, 'MODULES=list\n');
  writeFileSync(`${rootfs}/etc/initramfs-tools/modules`, 'virtio_pci\nvirtio_blk\next4\n');
  const script = `update-initramfs -u; systemctl --quiet enable lab
    systemctl --quiet mask apt-daily.timer apt-daily-upgrade.timer e2scrub_reap ldconfig`;
  const newDisk = `${rootfs}.ext4`;
  const isCreated =
    run(['chroot', rootfs, 'sh', '-ec', script]) &&
    run(['mke2fs', '-qF', '-t', 'ext4', '-d', rootfs, newDisk, '4G']);
  if (isCreated) renameSync(newDisk, disk);
  return isCreated;
}
