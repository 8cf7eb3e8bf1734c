/** Tests the parsers for /proc files. */
import { expect, test } from 'vitest';
import {
  parseAffinityCount,
  parseNumber,
  parseLoadavg,
  parseMeminfo,
  findNamedNumber,
  parsePressure,
  parseTaskStatus,
} from '../../../../src/core/proc/proc-files.ts';

const KIB = 1024;

test('loadavg: parses the one-minute average and the runnable threads', () => {
  expect(parseLoadavg('12.20 4.18 0.12 17/1080 11206\n')).toEqual({
    oneMinute: 12.2,
    runnable: 17,
  });
});

test.each([
  '',
  '\n',
  '0.20 0.18 0.12',
  '0.20 0.18 0.12 1 11206',
  '0.20 0.18 x 1/80 3',
  '1 1 1 -1/8 3',
])('loadavg: rejects %j', (text) => {
  expect(parseLoadavg(text)).toBeUndefined();
});

test.each([
  [
    'a current kernel',
    'MemTotal:  24684084 kB\nMemFree:  1 kB\nMemAvailable: 24400240 kB\n',
    24684084,
    24400240,
  ],
  ['more available than total memory', 'MemTotal: 900 kB\nMemAvailable: 901 kB\n', 900, 900],
])('meminfo: parses the file of a host with %s', (_, text, totalKib, availableKib) => {
  expect(parseMeminfo(text)).toEqual({
    totalBytes: totalKib * KIB,
    availableBytes: availableKib * KIB,
  });
});

test.each(['', 'MemTotal: 900 kB\n', 'MemFree: 900 kB\n', 'MemTotal: 0 kB\nMemAvailable: 0 kB\n'])(
  'meminfo: rejects %j',
  (text) => {
    expect(parseMeminfo(text)).toBeUndefined();
  },
);

test.each([
  ['0', 1],
  ['0-1', 2],
  ['0-3,8,10-11', 7],
  ['127', 1],
  ['', undefined],
  ['3-1', undefined],
  ['0-', undefined],
  ['0,,1', undefined],
  ['0-3:1/2', undefined],
])('affinity: the list %j has %j CPUs', (list, cpus) => {
  const status = `Name:\tnode\nCpus_allowed:\tff\nCpus_allowed_list:\t${list}\nMems_allowed_list:\t0-9\n`;
  expect(parseAffinityCount(status)).toBe(cpus);
});

test('affinity: is unknown on a kernel before 2.6.26', () => {
  expect(parseAffinityCount('Name:\tnode\nState:\tR (running)\n')).toBeUndefined();
});

test('pressure: parses the full stall fraction of the last ten seconds', () => {
  const some = 'some avg10=40.00 avg60=8.00 avg300=2.00 total=9000\n';
  expect(parsePressure(`${some}full avg10=12.50 avg60=4.00 avg300=1.00 total=8000\n`)).toBe(0.125);
  expect(parsePressure(some)).toBeUndefined();
  expect(parsePressure('')).toBeUndefined();
});

test.each([
  [
    'a runnable thread',
    'Name:\tcat\nState:\tR (running)\nThreads:\t1\n',
    { state: 'R', threads: 1 },
  ],
  [
    'a misleading name',
    'Name:\tState:\tR x\nState:\tD (disk sleep)\nThreads:\t31\n',
    { state: 'D', threads: 31 },
  ],
  ['a truncated file', 'Name:\tcat\nState:\tR (running)\n', undefined],
  ['an empty file', '', undefined],
])('task status: handles %s', (_, text, expected) => {
  expect(parseTaskStatus(text)).toEqual(expected);
});

test('parseNumber accepts only unsigned decimal numbers', () => {
  expect(['0', '2.50', '9223372036854775807'].map(parseNumber)).toEqual([0, 2.5, 2 ** 63]);
  const others = ['', ' 1', '-1', '1e3', '0x10', 'max', 'Infinity', '9'.repeat(21), undefined];
  expect(others.map(parseNumber)).toEqual(others.map(() => undefined));
});

test('findNamedNumber matches a whole name, not a suffix of another', () => {
  const stat = 'total_inactive_file 7\ninactive_file 5\nempty\n';
  expect(findNamedNumber(stat, 'inactive_file ')).toBe(5);
  expect(findNamedNumber(stat, 'total_inactive_file ')).toBe(7);
  expect(findNamedNumber(stat, 'empty')).toBeUndefined();
  expect(findNamedNumber(stat, 'active_file ')).toBeUndefined();
});
