/** Tests the measurer on a fake procfs and sysfs. */
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, unlinkSync } from 'node:fs';
import { availableParallelism, tmpdir, totalmem } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { createMeasurer, type Measurer } from '../../../../src/dshd/measurement/measure.ts';
import { writeWithParents } from '../../../fixtures/write-file.ts';

const MIB = 1024 ** 2;
let root: string;
let nowMs: number;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'dsh-measure-'));
  nowMs = 5000;
  write('proc/loadavg', '1.50 0.18 0.12 3/80 11206\n');
});
afterEach(() => rmSync(root, { recursive: true }));

function write(path: string, text: string): void {
  writeWithParents(join(root, path), text);
}

function writeMemory(availableMib: number): void {
  const kib = (mib: number): string => `${mib * 1024} kB`;
  write('proc/meminfo', `MemTotal: ${kib(4096)}\nMemAvailable: ${kib(availableMib)}\n`);
}

function writeTask(directory: string, name: string, state: string, threads: number): void {
  write(`proc/${directory}/status`, `Name:\t${name}\nState:\t${state} (x)\nThreads:\t${threads}\n`);
}

function measure(): Measurer {
  return createMeasurer({
    procfs: join(root, 'proc'),
    sysfs: join(root, 'sys'),
    readClockMs: () => nowMs,
  });
}

describe('a node with complete procfs and cgroup files', () => {
  beforeEach(() => {
    writeMemory(3000);
    write('proc/pressure/memory', 'full avg10=25.00 avg60=0.00 avg300=0.00 total=1\n');
    write('proc/self/status', 'Cpus_allowed_list:\t0-3\n');
    write('proc/self/cgroup', '0::/job\n');
    write('proc/self/mountinfo', '29 22 0:25 / /sys/fs/cgroup rw - cgroup2 cgroup2 rw\n');
    write('sys/fs/cgroup/job/cpu.max', '150000 100000\n');
    write('sys/fs/cgroup/job/memory.max', `${1024 * MIB}\n`);
    write('sys/fs/cgroup/job/memory.current', `${600 * MIB}\n`);
    write(
      'sys/fs/cgroup/job/memory.stat',
      `inactive_file ${30 * MIB}\nactive_file ${60 * MIB}\nslab_reclaimable ${10 * MIB}\n`,
    );
  });

  test('reports the values in those files', () => {
    expect(measure().sample()).toEqual({
      runnable: 2,
      loadavg: 1.5,
      cpus: 1.5,
      totalBytes: 1024 * MIB,
      freeBytes: 524 * MIB,
      memoryPressure: 0.25,
    });
  });

  test('reads the load on every sample, memory every second and limits every ten seconds', () => {
    const { sample } = measure();
    sample();
    write('proc/loadavg', '2.50 0.18 0.12 9/80 11206\n');
    writeMemory(300);
    write('sys/fs/cgroup/job/cpu.max', '50000 100000\n');
    nowMs += 999;
    expect(sample()).toMatchObject({
      runnable: 8,
      loadavg: 2.5,
      freeBytes: 524 * MIB,
      cpus: 1.5,
    });
    nowMs += 1;
    expect(sample()).toMatchObject({ freeBytes: 300 * MIB, cpus: 1.5 });
    nowMs += 8999;
    expect(sample()).toMatchObject({ cpus: 1.5 });
    nowMs += 1;
    expect(sample()).toMatchObject({ cpus: 0.5 });
  });

  test('retains the previous values if a file is briefly empty or missing', () => {
    const { sample } = measure();
    const before = sample();
    write('proc/loadavg', '');
    unlinkSync(join(root, 'proc/meminfo'));
    nowMs += 1000;
    expect(sample()).toEqual(before);
  });
});

test("a node with only loadavg falls back to the system's values, without limits", () => {
  const { freeBytes, ...sample } = measure().sample();
  expect(sample).toEqual({
    runnable: 2,
    loadavg: 1.5,
    cpus: availableParallelism(),
    totalBytes: totalmem(),
    memoryPressure: 0,
  });
  expect(freeBytes > 0 && freeBytes <= totalmem()).toBe(true);
});

test('the runnable count is never negative', () => {
  write('proc/loadavg', '0.00 0.00 0.00 0/80 11206\n');
  expect(measure().sample().runnable).toBe(0);
});

test('a procfs without loadavg is an error that names the file and the option', () => {
  unlinkSync(join(root, 'proc/loadavg'));
  expect(measure).toThrow(
    `cannot read ${root}/proc/loadavg: no such file or directory: dshd needs a mounted /proc`,
  );
});

test('a malformed loadavg is an error that quotes its contents', () => {
  write('proc/loadavg', 'hello\nworld');
  expect(measure).toThrow(
    `${root}/proc/loadavg: expected a line such as "0.20 0.18 0.12 1/80 11206", not "hello\\nworld"`,
  );
});

describe('a pid namespace', () => {
  beforeEach(() => {
    mkdirSync(join(root, 'proc/20/ns'), { recursive: true });
    symlinkSync('20', join(root, 'proc/self'));
    symlinkSync('pid:[4026532178]', join(root, 'proc/20/ns/pid'));
    writeTask('20', 'dshd', 'R', 2);
    writeTask('20/task/20', 'dshd', 'R', 2);
    writeTask('20/task/21', 'dshd', 'R', 2);
    writeTask('1', 'init', 'S', 1);
  });

  test("counts runnable threads, except uninterruptible ones and the daemon's own", () => {
    writeTask('30', 'cc1', 'R', 1);
    writeTask('31', 'nfs) R 1', 'D', 1);
    writeTask('32', 'java', 'S', 3);
    for (const thread of ['32', '33', '34']) {
      writeTask(`32/task/${thread}`, 'java', thread === '32' ? 'S' : 'R', 3);
    }
    writeTask('tty', 'not a process', 'R', 1);
    expect(measure().sample().runnable).toBe(3);
  });

  test('pauses between scans in proportion to the number of threads', () => {
    for (let pid = 100; pid < 199; pid++) writeTask(`${pid}`, 'sleep', 'S', 1);
    const { sample } = measure();
    expect(sample().runnable).toBe(0);
    writeTask('100', 'cc1', 'R', 1);
    nowMs += 299;
    expect(sample().runnable).toBe(0);
    nowMs += 1;
    expect(sample().runnable).toBe(1);
  });

  test('scans only the newest 500 threads', () => {
    for (let pid = 1000; pid < 1501; pid++) writeTask(`${pid}`, 'cc1', 'R', 1);
    writeTask('1500', 'cc1', 'S', 1);
    expect(measure().sample().runnable).toBe(499);
  });

  test('uses loadavg instead if it is the initial namespace', () => {
    unlinkSync(join(root, 'proc/20/ns/pid'));
    symlinkSync('pid:[4026531836]', join(root, 'proc/20/ns/pid'));
    writeTask('30', 'cc1', 'R', 1);
    expect(measure().sample().runnable).toBe(2);
  });
});
