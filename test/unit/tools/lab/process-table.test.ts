/** Tests the lab's parsing of /proc, and its search for descendants. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { describe, expect, test } from 'vitest';
import {
  childrenOf,
  descendantsOf,
  findInNamespace,
  isAlive,
  type ProcessEntry,
  parseProcessStat,
  readProcess,
} from '../../../../tools/lab/process-table.ts';

const fields = 'S 1 42 42 0 -1 4194560 1 2 3 4 5 6 7 8 20 0 1 0 8899 12345 678';

describe('parseProcessStat', () => {
  test('reads the parent and the start time from the 2nd and 20th fields after the name', () => {
    expect(parseProcessStat(`42 (sshd) ${fields}\n`)).toEqual({
      pid: 42,
      parent: 1,
      startTicks: 8899,
      isZombie: false,
    });
  });

  test('handles a command name with spaces and parentheses', () => {
    expect(parseProcessStat(`42 (a) R 7 (b) ${fields}\n`)?.parent).toBe(1);
  });

  test('recognizes a zombie', () => {
    expect(parseProcessStat(`42 (sshd) ${fields.replace('S', 'Z')}`)?.isZombie).toBe(true);
  });

  test('returns undefined for truncated text', () => {
    expect(parseProcessStat('42 (sshd) S 1 42')).toBeUndefined();
    expect(parseProcessStat('')).toBeUndefined();
  });
});

describe('descendantsOf', () => {
  const entry = (pid: number, parent: number, isZombie = false): ProcessEntry => ({
    pid,
    parent,
    isZombie,
    startTicks: pid * 10,
  });
  // 10 is an sshd, 20 one of its connections, 30 a shell; 40 belongs to another server.
  const table = [entry(30, 20), entry(20, 10), entry(10, 1), entry(40, 1), entry(41, 40)];
  const pids = (found: readonly ProcessEntry[]): number[] => found.map(({ pid }) => pid);

  test('returns the root first and then its descendants, regardless of table order', () => {
    expect(pids(descendantsOf(table, [{ pid: 10, startTicks: 100 }]))).toEqual([10, 20, 30]);
  });

  test("returns nothing if the root's PID has been reused", () => {
    expect(descendantsOf(table, [{ pid: 10, startTicks: 99 }])).toEqual([]);
  });

  test('lists a process once if one root descends from another', () => {
    const roots = [
      { pid: 20, startTicks: 200 },
      { pid: 10, startTicks: 100 },
    ];
    const found = pids(descendantsOf(table, roots));
    expect(found).toHaveLength(3);
    expect(new Set(found)).toEqual(new Set([10, 20, 30]));
  });

  test('excludes zombies', () => {
    const withZombie = [...table, entry(31, 20, true)];
    expect(pids(descendantsOf(withZombie, [{ pid: 20, startTicks: 200 }]))).toEqual([20, 30]);
  });
});

test('a child is listed under its parent and in its namespace until it exits', async () => {
  const child = spawn('cat');
  const self = readProcess(process.pid)!;
  const pids = (found: readonly ProcessEntry[]): number[] => found.map(({ pid }) => pid);
  expect(pids(childrenOf(self))).toContain(child.pid);
  expect(pids(findInNamespace('pid', process.pid))).toContain(child.pid);
  child.stdin.end();
  await once(child, 'exit');
  expect(pids(childrenOf(self))).not.toContain(child.pid);
});

test('isAlive distinguishes processes with the same PID by their start time', () => {
  const self = readProcess(process.pid)!;
  expect(isAlive(self)).toBe(true);
  expect(isAlive({ ...self, startTicks: self.startTicks - 1 })).toBe(false);
});
