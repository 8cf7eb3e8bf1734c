/** What only real NFS shows. All parts use the same hosts, since their kernels take 40 s to start. */
import { describe } from 'vitest';
import { testBuilds } from './build.ts';
import { testClassic } from './classic.ts';
import { testClocks } from './clock.ts';
import { testFiles } from './coherence.ts';
import { testSteps } from './steps.ts';
import { prepareHosts } from './fixtures/hosts.ts';
import { testTrouble } from './failures.ts';

const packages = ['user-mode-linux', 'nfs-kernel-server', 'nfs-common', 'kmod'];

describe('on a directory that three hosts share by NFS', {
  tags: ['root', ...packages, 'openssh-server', 'openssh-client', 'gcc'],
}, () => {
  const hosts = prepareHosts();
  describe('a node', () => testFiles(hosts));
  describe('steps that depend on each other', { tags: ['full-suite'] }, () => testSteps(hosts));
  describe(
    'make -j6 CC="dsh gcc" of Lua',
    { tags: ['full-suite', 'libc6-dev', 'make', 'dpkg-dev', 'xz-utils', 'source:lua5.4'] },
    () => testBuilds(hosts),
  );
  describe('dsh-classic', () => testClassic(hosts));
  describe('with trouble', { tags: ['full-suite'] }, () => testTrouble(hosts));
  // This one sets a clock.
  describe('a clock that is wrong', { tags: ['full-suite'] }, () => testClocks(hosts));
});
