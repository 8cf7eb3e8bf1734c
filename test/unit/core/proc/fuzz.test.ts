/**
 * Fuzzes the /proc and cgroup parsers: no input may throw or yield values that are invalid for
 * placement.
 */
import * as fc from 'fast-check';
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
import {
  parseAffinityCount,
  parseLoadavg,
  parseMeminfo,
  parsePressure,
  parseTaskStatus,
} from '../../../../src/core/proc/proc-files.ts';
import { GIB, cgroupLayouts } from './cgroup-layouts.ts';

/** Inputs built from tokens that the parsers recognize reach deeper than random ones. */
const tokens = fc.constantFrom(
  ...'0|1|-1|007|1.5|99999999999999999999|max|R|/|/a|/a/b|/..| | | |\t|\n|\n|,|:|:|-| - |(|) '.split(
    '|',
  ),
  ...'MemTotal:|MemAvailable:|MemFree:|Cached:|Shmem:|Cpus_allowed_list:|full avg10='.split('|'),
  ...'inactive_file |cgroup|cgroup2|cpu|memory|cgroup2 x rw\n|/sys/fs/|\\040'.split('|'),
);
const garbage = fc.oneof(
  fc.array(tokens, { maxLength: 40 }).map((list) => list.join('')),
  fc.string({ maxLength: 200, unit: 'binary' }),
);

test('the /proc parsers return finite, non-negative numbers for any input', async () => {
  const finite = (value: object | number | undefined): boolean =>
    Object.values(typeof value === 'object' ? value : { value }).every(
      (field) => typeof field !== 'number' || (Number.isFinite(field) && field >= 0),
    );
  await fc.assert(
    fc.property(garbage, (text) => {
      for (const parse of [
        parseLoadavg,
        parseMeminfo,
        parseAffinityCount,
        parsePressure,
        parseTaskStatus,
      ]) {
        expect(finite(parse(text))).toBe(true);
      }
      expect(parsePressure(text) ?? 0).toBeLessThanOrEqual(1);
    }),
    { numRuns: 2000 },
  );
});

test('cgroup limits stay within valid bounds for any file contents', async () => {
  const host = { totalBytes: 16 * GIB, availableBytes: 12 * GIB };
  const known = fc.constantFrom(...cgroupLayouts);
  const cgroups = fc.oneof(
    garbage,
    known.map((layout) => layout.cgroup),
  );
  const mountinfos = fc.oneof(
    garbage,
    known.map((layout) => layout.mountinfo),
  );
  await fc.assert(
    fc.property(
      cgroups,
      mountinfos,
      fc.iterator(fc.option(garbage), { minLength: Infinity }),
      (cgroup, mounts, texts) => {
        const read = (): string | undefined => texts.next().value ?? undefined;
        const paths = locateCgroups(cgroup, mounts, '/sys');
        const groups = findMemoryGroups(read, paths, host.totalBytes);
        const usages = groups.map((group) => readMemoryUsage(read, group));
        const cpus = effectiveCpus(4, readCpuQuota(read, paths));
        expect(cpus >= QUOTA_CPUS_MIN && cpus <= 4).toBe(true);
        const { totalBytes, freeBytes, memoryPressure } = effectiveMemory(host, 0, usages);
        expect(totalBytes > 0 && totalBytes <= host.totalBytes).toBe(true);
        expect(freeBytes >= 0 && freeBytes <= host.availableBytes).toBe(true);
        expect(freeBytes <= totalBytes).toBe(true);
        expect(memoryPressure >= 0 && memoryPressure <= 1).toBe(true);
      },
    ),
    { numRuns: 2000 },
  );
});
