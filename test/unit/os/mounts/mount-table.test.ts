/** Tests the parsing of /proc/self/mountinfo. */
import { expect, it } from 'vitest';
import { findServerPath, parseMountTable } from '../../../../src/os/mounts/mount-table.ts';

it('the mount table omits mounts that a later one hides', () => {
  const line = (device: string, path: string, type = 'ext4'): string =>
    `1 1 ${device} / ${path} rw - ${type} server:/x rw`;
  const lines = [
    line('8:1', '/'),
    line('0:40', '/a/b', 'nfs4'),
    line('0:41', '/a'),
    line('0:42', '/with\\040blank', 'fuse.sshfs'),
  ];
  const mounts = parseMountTable(lines.join('\n'));
  expect([...mounts.keys()]).toEqual(['/', '/a', '/with blank']);
  expect([...mounts.values()].map(({ device, isNetwork }) => [device, isNetwork])).toEqual([
    [0x801n, false],
    [41n, false],
    [42n, true],
  ]);
});

it.for([
  ['kepler:/export', '/', '/mnt/a/b', 'kepler:/export/a/b'],
  ['kepler:/export/', '/', '/mnt', 'kepler:/export'],
  ['kepler:/', '/bound', '/mnt/a', 'kepler:/bound/a'],
  ['ann@kepler:', '/', '/mnt/a', 'ann@kepler:./a'],
  ['localhost:/export', '/', '/mnt/a', undefined],
  ['/dev/sda2', '/', '/mnt/a', undefined],
] as const)('finds a file on the server %s', ([source, root, path, expected]) => {
  const mounts = parseMountTable(`1 1 0:40 ${root} /mnt rw - fuse.sshfs ${source} rw`);
  expect(findServerPath(mounts, path)).toBe(expected);
});
