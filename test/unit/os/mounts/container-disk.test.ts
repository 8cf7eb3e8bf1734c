/** Tests which paths count as erased with their container. */
import { expect, test } from 'vitest';
import { isOnContainerDisk } from '../../../../src/os/mounts/container-disk.ts';
import { parseMountTable } from '../../../../src/os/mounts/mount-table.ts';

const roots = {
  overlay: '1 0 0:50 / / rw,relatime - overlay overlay rw,lowerdir=/l,upperdir=/u,workdir=/w',
  btrfs: '1 0 0:31 /subvolumes/4f2a / rw,relatime - btrfs /dev/sda2 rw',
};
const VOLUME = '2 1 8:17 /volumes/7 /workspace rw,relatime - xfs /dev/sdb1 rw';

test.for([
  ['the home in Docker', 'overlay', true, '/root/.local/share', true],
  ['the home in Docker on btrfs', 'btrfs', true, '/root/.local/share', true],
  ['the home in Kubernetes', 'overlay', false, '/root/.local/share', true],
  ['a directory that is named like the volume', 'overlay', true, '/workspaces/a', true],
  ['a volume', 'overlay', true, '/workspace/dsh-snapshots', false],
  ['the home on a server', 'btrfs', false, '/root/.local/share', false],
] as const)('%s', ([, root, hasMarkerFile, path, expected]) => {
  const mounts = parseMountTable(`${roots[root]}\n${VOLUME}\n`);
  expect(isOnContainerDisk(path, mounts, hasMarkerFile)).toBe(expected);
});
