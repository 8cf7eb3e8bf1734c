/** Tests the line format of the status ports. */
import { expect, test } from 'vitest';
import type { NodeStatus } from '../../../../src/core/wire/node-status.ts';
import { formatStatusLine } from '../../../../src/core/wire/status-line.ts';

const MEBIBYTE = 1024 * 1024;
const line = 'h1 ok 1.25 4 0.5 2048 4096 1 2.5 3 0.3 0.3125 user@h1.example';
const node: NodeStatus = {
  name: 'h1',
  state: 'ok',
  load: 1.25,
  cpus: 4,
  loadavg: 0.5,
  freeBytes: 2048 * MEBIBYTE,
  totalBytes: 4096 * MEBIBYTE,
  loadWeight: 1,
  memoryWeight: 2.5,
  jobs: 3,
  ageSeconds: 0.3,
  cost: 0.3125,
  destination: 'user@h1.example',
  self: false,
  note: '',
};

test('a node is formatted as one line of columns', () => {
  expect(formatStatusLine(node)).toBe(line);
});

test('a node that cannot be chosen has no cost', () => {
  const down = { ...node, state: 'down', cost: null } as const;
  expect(formatStatusLine(down)).toBe(line.replace('ok', 'down').replace('0.3125', '-'));
});
