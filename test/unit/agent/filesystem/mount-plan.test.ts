import { describe, expect, it } from 'vitest';
import { readMounts } from '../../../../src/agent/filesystem/mount-table.ts';
import type { Sharing } from '../../../../src/agent/filesystem/shared-filesystems.ts';
import { needsView, planView } from '../../../../src/agent/filesystem/mount-plan.ts';

const wishes = {
  directory: '/home/ann/src',
  home: '/home/ann',
  nodeDirectories: [],
  usesNodeSystem: false,
};

function share(points: Record<string, boolean>, named: readonly string[] = []): Sharing {
  return { proof: 1, machine: 'x86_64', named, points: new Map(Object.entries(points)) };
}

describe('a command needs no view', () => {
  it.each([
    ['of a container on the same machine', share({ '/': true, '/tmp': true }), {}],
    ['if only /run differs', share({ '/': true, '/run': false, '/dev/shm': false }), {}],
    ['if the node’s own directory is wanted', share({ '/': true, '/data': false }, ['/data']), {}],
    [
      'with the node’s system and a shared home',
      share({ '/': false, '/home': true }),
      { usesNodeSystem: true },
    ],
  ])('%s', (_, sharing, changes) => {
    expect(needsView(sharing, { ...wishes, ...changes })).toBe(false);
  });
});

describe('a command needs a view', () => {
  it.each([
    ['if the node has another root directory', share({ '/': false, '/home': true }), {}],
    ['if one file system differs', share({ '/': true, '/opt': false }), {}],
    [
      'with the node’s system and a home of its own',
      share({ '/': false, '/work': true }),
      { directory: '/work', usesNodeSystem: true },
    ],
  ])('%s', (_, sharing, changes) => {
    expect(needsView(sharing, { ...wishes, ...changes })).toBe(true);
  });
});

it('a view has the node’s own mounts where they are the same, and the caller’s below them where not', () => {
  const sharing = share({
    '/home/ann/own': false,
    '/': false,
    '/home': true,
    '/boot': false,
    '/run': true,
  });
  const plan = planView(sharing, { ...wishes, nodeDirectories: ['/scratch'] });
  expect([...plan].slice(0, 3)).toEqual([
    ['/home', 'node'],
    ['/home/ann/own', 'caller'],
    ['/scratch', 'node'],
  ]);
  expect(plan.get('/etc/resolv.conf')).toBe('node-file');
});

it('mounts that another one hides do not count', () => {
  const line = (device: string, path: string, type = 'ext4'): string =>
    `1 1 ${device} / ${path} rw - ${type} server:/x rw`;
  const lines = [
    line('8:1', '/'),
    line('0:40', '/a/b', 'nfs4'),
    line('0:41', '/a'),
    line('0:42', '/with\\040blank', 'fuse.sshfs'),
  ];
  const mounts = readMounts(lines.join('\n'));
  expect([...mounts.keys()]).toEqual(['/', '/a', '/with blank']);
  expect([...mounts.values()].map(({ device, isNetwork }) => [device, isNetwork])).toEqual([
    [0x801n, false],
    [41n, false],
    [42n, true],
  ]);
});
