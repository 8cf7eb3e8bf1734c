/** Tests when a command needs file forwarding, and which mounts its namespace gets. */
import { describe, expect, it } from 'vitest';
import type { FilesystemSharing } from '../../../../../src/agent/filesystem/mounts/shared-filesystems.ts';
import {
  isCallerPath,
  needsForwarding,
  planMounts,
} from '../../../../../src/agent/filesystem/mounts/mount-plan.ts';

const options = {
  directory: '/home/ann/src',
  home: '/home/ann',
  nodeDirectories: [],
  usesNodeSystem: false,
};

function share(
  isSharedByMountPoint: Record<string, boolean>,
  nodeDirectories: readonly string[] = [],
): FilesystemSharing {
  return {
    mountGeneration: 1,
    isSameKernel: false,
    architecture: 'x86_64',
    nodeDirectories,
    driverFiles: new Map(),
    readOnlyMountPoints: [],
    isSharedByMountPoint: new Map(Object.entries(isSharedByMountPoint)),
  };
}

describe('a command needs no file forwarding', () => {
  it.each([
    ['in a container on the same host', share({ '/': true, '/tmp': true }), {}],
    ['if only /run differs', share({ '/': true, '/run': false, '/dev/shm': false }), {}],
    [
      'if the only unshared directory is declared node-local',
      share({ '/': true, '/data': false }, ['/data']),
      {},
    ],
    [
      'with --node-system and a shared home directory',
      share({ '/': false, '/home': true }),
      { usesNodeSystem: true },
    ],
  ])('%s', (_, sharing, changes) => {
    expect(needsForwarding(sharing, { ...options, ...changes })).toBe(false);
  });
});

it.each([
  ['/tmp/f', {}, true],
  ['/etc/passwd', {}, true],
  ['/etc/hosts', {}, false],
  ['/dev/shm/f', {}, false],
  ['/data/f', { nodeDirectories: ['/data'] }, false],
  ['/home/ann/f', { usesNodeSystem: true }, true],
  ['/tmp/f', { usesNodeSystem: true }, false],
  ['/tmp/f', { usesNodeSystem: true, directory: '/srv' }, true],
  ['/etc/passwd', { usesNodeSystem: true, directory: '/srv' }, false],
])('whether %s is the file of the caller with %j: %s', (path, changes, expected) => {
  const sharing = share({ '/': false, '/home': true });
  expect(isCallerPath(sharing, { ...options, ...changes }, path)).toBe(expected);
});

describe('a command needs file forwarding', () => {
  it.each([
    ['if the node has a different root filesystem', share({ '/': false, '/home': true }), {}],
    ['if one filesystem differs', share({ '/': true, '/opt': false }), {}],
    [
      'with --node-system and an unshared home directory',
      share({ '/': false, '/work': true }),
      { directory: '/work', usesNodeSystem: true },
    ],
  ])('%s', (_, sharing, changes) => {
    expect(needsForwarding(sharing, { ...options, ...changes })).toBe(true);
  });
});

it('shared mounts come from the remote node, and unshared mounts below them from the local node', () => {
  const sharing = share({
    '/home/ann/own': false,
    '/': false,
    '/home': true,
    '/boot': false,
    '/run': true,
  });
  const plan = planMounts(sharing, { ...options, nodeDirectories: ['/scratch'] });
  expect([...plan].slice(0, 3)).toEqual([
    ['/home', 'node'],
    ['/home/ann/own', 'caller'],
    ['/scratch', 'node'],
  ]);
  expect(plan.get('/etc/resolv.conf')).toBe('node-file');
});
