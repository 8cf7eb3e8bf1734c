/** Tests which files a handover takes for shared. `test/e2e/nfs/handover.ts` uses real mounts. */
import { expect, test } from 'vitest';
import { isShared } from '../../../../src/handover/caller/shared-paths.ts';
import type { PathIdentity } from '../../../../src/handover/paths.ts';

type Case = [name: string, local: Partial<PathIdentity>, remote: Partial<PathIdentity>];

const host = { name: 'kepler', destination: 'ann@10.0.0.2', isLocal: false };
const file = {
  realPath: '/data/a',
  inode: '2',
  ctimeNs: '5',
  serverPath: undefined,
  isOnContainerDisk: false,
  isInMemory: false,
};

function compare([, local, remote]: Case): boolean {
  return isShared(
    { ...file, filesystemId: 'laptop 1', isNetwork: false, ...local },
    { ...file, filesystemId: 'kepler 1', isNetwork: false, ...remote },
    host,
  );
}

const nfs = (serverPath: string) => ({ isNetwork: true, serverPath });
const sshfs = (serverPath: string) => ({ ...nfs(serverPath), inode: '77', ctimeNs: '0' });

test.for<Case>([
  ['a container on this machine', {}, { filesystemId: 'laptop 1', ctimeNs: '6' }],
  ['NFS from the node, under another name', nfs('storage:/a'), {}],
  ['NFS with a cached time', nfs('nas:/a'), { ...nfs('nas:/a'), ctimeNs: '6' }],
  ['sshfs from the node', sshfs('ben@kepler:/data/a'), {}],
  ["sshfs from the node's ssh destination", sshfs('10.0.0.2:/data/a'), {}],
])('shared: %s', (each) => expect(compare(each)).toBe(true));

test.for<Case>([
  ['a clone of this machine', {}, {}],
  ['clones with unknown boot IDs', { filesystemId: undefined }, { filesystemId: undefined }],
  ['another file on the same disk', {}, { filesystemId: 'laptop 1', inode: '3' }],
  ['NFS from this machine', {}, nfs('laptop:/data/a')],
  ["the root of the node's own disk", nfs('nas:/data/a'), { ctimeNs: '6' }],
  ['a link to another file', sshfs('kepler:/data/a'), { realPath: '/data/b' }],
  ['mounts that name no server', { isNetwork: true, inode: '3' }, { isNetwork: true }],
])('separate: %s', (each) => expect(compare(each)).toBe(false));
