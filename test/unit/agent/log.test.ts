/** Tests the levels and limits of the agent's log. */
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { log, logIfBug, openAgentLog } from '../../../src/agent/log.ts';

let directory: string;
let path: string;
beforeEach(() => {
  directory = mkdtempSync(`${tmpdir()}/dsh-test-`);
  path = `${directory}/log`;
});
afterEach(() => rmSync(directory, { recursive: true }));

const readLines = (file = path): string[] =>
  readFileSync(file, 'utf8')
    .trimEnd()
    .split('\n')
    .map((line) => line.replace(/^[\d-]+T[\d:.]+Z /, ''));

function logMegabytes(count: number): void {
  for (let line = 0; line < count * 1000; line += 1) log.info(`${line} `.padEnd(1000, 'x'));
}

test.each([
  ['error', ['error a']],
  ['warn', ['error a', 'warn b']],
  ['info', ['error a', 'warn b', 'info c']],
  ['debug', ['error a', 'warn b', 'info c', 'debug d']],
])('the level %s includes the more severe ones', (level, expected) => {
  openAgentLog(path, level);
  log.error('a');
  log.warn('b');
  log.info('c');
  log.debug('d');
  expect(readLines()).toEqual(expected);
  expect(statSync(path).mode & 0o777).toBe(0o600);
});

test('a bug is logged with its causes, and an expected failure is not', () => {
  openAgentLog(path, 'error');
  logIfBug(new Error('the disk is full'));
  logIfBug(new Error('outer', { cause: new TypeError('inner') }));
  const headings = readLines().filter((line) => !line.startsWith('error     at '));
  expect(headings).toEqual(['error Error: outer', 'error Caused by: TypeError: inner']);
});

test('an unknown level is an error', () => {
  expect(() => openAgentLog(path, 'all')).toThrow(
    "DSH_LOG_LEVEL is 'all'; set it to one of error, ",
  );
});

test('a message cannot forge a line or control a terminal', () => {
  openAgentLog(path, 'info');
  log.info('a\nb\x1b[2J');
  expect(readLines()).toEqual(['info a?b?[2J']);
});

test('two files keep the latest lines, without a gap', () => {
  openAgentLog(path, 'info');
  logMegabytes(4);
  expect(readdirSync(directory)).toEqual(['log', 'log.1']);
  const numbers = [...readLines(`${path}.1`), ...readLines()].map((line) =>
    Number(line.split(' ')[1]),
  );
  expect(numbers.length).toBeLessThan(2100);
  expect(numbers.toReversed()).toEqual(numbers.map((_, index) => 3999 - index));
});

test('the size limit holds if the file cannot be rotated', () => {
  mkdirSync(`${path}.1`);
  openAgentLog(path, 'info');
  logMegabytes(2);
  expect(statSync(path).size).toBeLessThan(1_100_000);
});

test('a symbolic link is not followed, and a full disk is ignored', () => {
  symlinkSync(`${directory}/target`, path);
  openAgentLog(path, 'info');
  expect(readdirSync(directory)).toEqual(['log']);
  openAgentLog('/dev/full', 'info');
  expect(() => log.info('a')).not.toThrow();
});
