/** Tests the parsing of /proc/self/mountinfo. */
import { expect, it } from 'vitest';
import { parseMountTable } from '../../../../src/os/mounts/mount-table.ts';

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
