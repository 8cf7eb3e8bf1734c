/** Tests that a remembered digest saves reading a file, and is never that of other contents. */
import { execSync } from 'node:child_process';
import * as fs from 'node:fs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { findDigests } from '../../../src/project/files/digest-cache.ts';
import { readEntry } from '../../../src/project/files/listing.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

function createProject(ageMs: number) {
  const root = createTemporaryDirectory();
  vi.stubEnv('HOME', root);
  vi.setSystemTime(Date.now() + ageMs);
  onTestFinished(() => void vi.useRealTimers().unstubAllEnvs());
  const shell = (script: string) => execSync(script, { cwd: root, encoding: 'utf8' });
  shell('head -c 2M /dev/urandom >data');
  const hash = () => Buffer.from(shell('sha256sum data').slice(0, 64), 'hex').toString('base64');
  const find = (entry = readEntry(root, 'data')!) => findDigests(root, [entry]).get('data');
  return { root, shell, hash, find };
}

test.for([
  ['an old file is read once', 3_600_000, true],
  ['a file that may still be mapped is read again', 0, false],
] as const)('%s', ([, ageMs, isRemembered]) => {
  const { root, hash, find } = createProject(ageMs);
  const [entry, digest] = [readEntry(root, 'data')!, hash()];
  expect(find(entry)).toBe(digest);
  fs.rmSync(`${root}/data`);
  expect(find(entry)).toBe(isRemembered ? digest : undefined);
});

test('an edit that keeps the size and the time is noticed', () => {
  const { shell, hash, find } = createProject(3_600_000);
  find();
  shell('cp -p data time; printf changed 1<>data; touch -r time data');
  expect(find()).toBe(hash());
});
