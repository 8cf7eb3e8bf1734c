/** Whatever the files contain, nothing throws, and the result is valid for placement. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  combineCpus,
  combineMemory,
  findMemoryGroups,
  placeCgroups,
  QUOTA_CPUS_MIN,
  readMemoryUsage,
  readQuota,
} from '../../../../src/core/proc/cgroups.ts';
import {
  parseAffinity,
  parseLoadavg,
  parseMeminfo,
  parsePressure,
  parseTaskStat,
} from '../../../../src/core/proc/proc-files.ts';
import { GIB, machines } from './cgroup-layouts.ts';

/** Texts made of words that the parsers look for get further than random ones. */
const words = fc.constantFrom(
  ...'0|1|-1|007|1.5|99999999999999999999|max|R|/|/a|/a/b|/..| | | |\t|\n|\n|,|:|:|-| - |(|) '.split(
    '|',
  ),
  ...'MemTotal:|MemAvailable:|MemFree:|Cached:|Shmem:|Cpus_allowed_list:|full avg10='.split('|'),
  ...'inactive_file |cgroup|cgroup2|cpu|memory|cgroup2 x rw\n|/sys/fs/|\\040'.split('|'),
);
const garbage = fc.oneof(
  fc.array(words, { maxLength: 40 }).map((list) => list.join('')),
  fc.string({ maxLength: 200, unit: 'binary' }),
);

test('single files', () => {
  const finite = (value: object | number | undefined): boolean =>
    Object.values(typeof value === 'object' ? value : { value }).every(
      (figure) => typeof figure !== 'number' || (Number.isFinite(figure) && figure >= 0),
    );
  fc.assert(
    fc.property(garbage, (text) => {
      for (const parse of [
        parseLoadavg,
        parseMeminfo,
        parseAffinity,
        parsePressure,
        parseTaskStat,
      ]) {
        expect(finite(parse(text))).toBe(true);
      }
      expect(parsePressure(text) ?? 0).toBeLessThanOrEqual(1);
    }),
    { numRuns: 2000 },
  );
});

test('cgroups of any kind, whose files hold anything', () => {
  const host = { totalBytes: 16 * GIB, availableBytes: 12 * GIB };
  const known = fc.constantFrom(...machines);
  const cgroups = fc.oneof(
    garbage,
    known.map((machine) => machine.cgroup),
  );
  const mountinfos = fc.oneof(
    garbage,
    known.map((machine) => machine.mountinfo),
  );
  fc.assert(
    fc.property(
      cgroups,
      mountinfos,
      fc.infiniteStream(fc.option(garbage)),
      (cgroup, mounts, texts) => {
        const read = (): string | undefined => texts.next().value ?? undefined;
        const places = placeCgroups(cgroup, mounts, '/sys');
        const groups = findMemoryGroups(read, places, host.totalBytes);
        const usages = groups.map((group) => readMemoryUsage(read, group));
        const cpus = combineCpus(4, readQuota(read, places));
        expect(cpus >= QUOTA_CPUS_MIN && cpus <= 4).toBe(true);
        const { totalBytes, freeBytes, memoryPressure } = combineMemory(host, 0, usages);
        expect(totalBytes > 0 && totalBytes <= host.totalBytes).toBe(true);
        expect(freeBytes >= 0 && freeBytes <= host.availableBytes).toBe(true);
        expect(freeBytes <= totalBytes).toBe(true);
        expect(memoryPressure >= 0 && memoryPressure <= 1).toBe(true);
      },
    ),
    { numRuns: 2000 },
  );
});
