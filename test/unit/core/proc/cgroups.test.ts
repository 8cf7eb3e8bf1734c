/** Tests the CPU and memory limits derived from cgroups. */
import { expect, test } from 'vitest';
import {
  effectiveCpus,
  effectiveMemory,
  findMemoryGroups,
  locateCgroups,
  QUOTA_CPUS_MIN,
  readMemoryUsage,
  readCpuQuota,
} from '../../../../src/core/proc/cgroups.ts';
import { GIB, cgroupLayouts } from './cgroup-layouts.ts';

const host = { totalBytes: 16 * GIB, availableBytes: 12 * GIB };

test.each(cgroupLayouts)(
  'finds the limits of $situation',
  ({ cgroup, mountinfo, files, expected }) => {
    const read = (path: string): string | undefined => files[path];
    const paths = locateCgroups(cgroup, mountinfo, '/sys');
    const groups = findMemoryGroups(read, paths, host.totalBytes);
    const usages = groups.map((group) => readMemoryUsage(read, group));
    expect({ quota: readCpuQuota(read, paths), ...effectiveMemory(host, 0, usages) }).toEqual(
      expected,
    );
  },
);

test('a configured sysfs replaces /sys, but not paths that merely start with it', () => {
  const mount = (mountPoint: string): string => `30 29 0:28 / ${mountPoint} rw - cgroup2 none rw\n`;
  const unified = (mountPoint: string): readonly string[] =>
    locateCgroups('0::/a\n', mount(mountPoint), '/host/sys').unified;
  expect(unified('/sys/fs/cgroup')).toEqual(['/host/sys/fs/cgroup/a', '/host/sys/fs/cgroup']);
  expect(unified('/system/cgroup')).toEqual(['/system/cgroup/a', '/system/cgroup']);
});

test.each([
  ['no quota', 8, Infinity, 8],
  ['a quota below the affinity', 8, 2.5, 2.5],
  ['an affinity below the quota', 2, 6, 2],
  ['a quarter of a CPU', 64, 0.25, 0.25],
  ['a tiny quota', 64, 0.001, QUOTA_CPUS_MIN],
])('computes the usable CPUs with %s', (_, affinity, quota, cpus) => {
  expect(effectiveCpus(affinity, quota)).toBe(cpus);
});

test('a container reports no more free memory than its host has', () => {
  const usage = { limitBytes: 8 * GIB, usedBytes: GIB, pressure: 0 };
  const crowded = { totalBytes: 16 * GIB, availableBytes: 3 * GIB };
  expect(effectiveMemory(crowded, 0.5, [usage])).toEqual({
    totalBytes: 8 * GIB,
    freeBytes: 3 * GIB,
    memoryPressure: 0.5,
  });
});
