/**
 * Runs the tests that need real NFS. All of them share one set of hosts, because the UML kernels
 * take 40 s to boot.
 */
import { describe } from 'vitest';
import { testBuilds } from './build.ts';
import { testClassic } from './classic.ts';
import { testClocks } from './clock.ts';
import { testCoherence } from './coherence.ts';
import { testHandover } from './handover.ts';
import { testSharedRisks } from './shared-risks.ts';
import { testSteps } from './steps.ts';
import { prepareHosts } from './fixtures/hosts.ts';
import { testFailures } from './failures.ts';

const packages = ['user-mode-linux', 'nfs-kernel-server', 'nfs-common', 'kmod'];

describe('in a directory that three hosts share over NFS', {
  tags: ['root', ...packages, 'openssh-server', 'openssh-client', 'gcc'],
}, () => {
  const hosts = prepareHosts();
  describe('coherence', () => testCoherence(hosts));
  describe('dependent steps', () => testSteps(hosts));
  describe(
    'building Lua with make -j6 CC="dsh gcc"',
    { tags: ['libc6-dev', 'make', 'dpkg-dev', 'xz-utils', 'source:lua5.4'] },
    () => testBuilds(hosts),
  );
  describe('dsh-classic', () => testClassic(hosts));
  describe('a handover', { tags: ['rsync'] }, () => testHandover(hosts));
  describe('failures', () => testFailures(hosts));
  describe(
    'plain ssh, without dsh',
    { tags: ['python3', 'make', 'netcat-openbsd', 'iproute2'] },
    () => testSharedRisks(hosts),
  );
  // This must come last, because it changes a clock.
  describe('clock skew', () => testClocks(hosts));
});
