/** What only real NFS shows. All parts use the same hosts, since their kernels take 40 s to start. */
import { describe } from 'vitest';
import { describeWith } from '../support/lab-requirements.ts';
import { testBuilds } from './build.ts';
import { testClassic } from './classic.ts';
import { testClocks } from './clock.ts';
import { testFiles } from './files.ts';
import { testSteps } from './steps.ts';
import { prepareHosts } from './support/hosts.ts';
import { testTrouble } from './trouble.ts';

const packages = ['user-mode-linux', 'nfs-kernel-server', 'nfs-common', 'kmod'] as const;

describeWith(
  ['root', ...packages, 'openssh-server', 'openssh-client', 'gcc'],
  'on a directory that three hosts share by NFS',
  () => {
    const hosts = prepareHosts();
    describe('a node', () => testFiles(hosts));
    describeWith(['full-suite'], 'steps that depend on each other', () => testSteps(hosts));
    describeWith(
      ['full-suite', 'libc6-dev', 'make', 'dpkg-dev', 'xz-utils', 'source:lua5.4'],
      'make -j6 CC="dsh gcc" of Lua',
      () => testBuilds(hosts),
    );
    describe('dsh-classic', () => testClassic(hosts));
    describeWith(['full-suite'], 'with trouble', () => testTrouble(hosts));
    // This one sets a clock.
    describeWith(['full-suite'], 'a clock that is wrong', () => testClocks(hosts));
  },
);
