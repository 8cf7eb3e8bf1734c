/** Tests the small operations on a project's files: what may be sent, the trash, times and the size limit. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { expect, test, vi } from 'vitest';
import { setModificationTime } from '../../../src/os/blocking-calls.ts';
import { type Entry, parseEntry } from '../../../src/project/files/entry.ts';
import { listTree } from '../../../src/project/files/listing.ts';
import { checkSizeLimit } from '../../../src/project/copy/size-limit.ts';
import { moveToTrash } from '../../../src/project/files/trash.ts';
import { selectSendable } from '../../../src/project/copy/tree.ts';
import { LABEL_FUNCTION, parseLabels } from '../../fixtures/labels.ts';
import { preloadAddon } from '../../fixtures/addon.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

function createDirectory(script: string): string {
  const root = realpathSync(createTemporaryDirectory());
  shell(script, root);
  return root;
}

function shell(script: string, cwd: string): string {
  return execFileSync('sh', ['-ec', script], { cwd, encoding: 'utf8' }).trim();
}

test('a protected file is not sent, even through a link, and neither is a pipe', () => {
  const root = createDirectory(
    'mkdir secret; touch secret/key plain; ln -s secret link; mkfifo pipe',
  );
  const entries = ['plain', 'secret/key', 'link/key', 'pipe'].flatMap((name) =>
    listTree(root, name),
  );
  const policy = (path: string): boolean => !path.startsWith(`${root}/secret/`);
  const result = selectSendable({ root, entries, directories: [], links: [] }, policy);
  expect(result.entries.map(({ name }) => name)).toEqual(['plain']);
  expect(result.notices).toHaveLength(3);
});

test('the trash is never entered through a link', () => {
  const root = createDirectory('mkdir trash outside d; ln -s ../outside trash/d; echo 1 >d/a');
  moveToTrash(root, 'd/a', `${root}/trash`);
  expect(shell('find . -type f', root)).toBe('./trash/~2~/d/a');
});

test('a trash on another filesystem keeps contents, times and links', { tags: ['slow'] }, ({
  onTestFinished,
}) => {
  preloadAddon();
  const root = createDirectory('echo 1 >a; touch -d @1000 a; ln -s a l');
  const trash = mkdtempSync('/dev/shm/dsh-test-');
  onTestFinished(() => rmSync(trash, { recursive: true }));
  for (const name of ['l', 'a']) moveToTrash(root, name, trash);
  expect(shell('ls', root)).toBe('');
  const script = `${LABEL_FUNCTION} label content cat l; label link readlink l; label time stat -c %Y a`;
  expect(parseLabels(shell(script, trash))).toEqual({ content: '1', link: 'a', time: '1000' });
});

test.each([
  [1_700_000_000_123_456_000n, '1700000000.123456000'],
  [1_700_000_000_123_456_789n, '1700000000.123456789'],
  [4_102_444_800_000_000_001n, '4102444800.000000001'],
  [5n, '0.000000005'],
  [-1_250_000_000n, '-1.250000000'],
])('a time of %d ns is set exactly', (timeNs, expected) => {
  preloadAddon();
  const root = createDirectory('touch -d @1000 é');
  setModificationTime(`${root}/é`, timeNs);
  expect(shell('stat -c %.9Y é', root)).toBe(expected);
  expect(shell('stat -c %X é', root)).toBe('1000');
});

test('a time is not set through a link, and a failure names the file', () => {
  preloadAddon();
  const root = createDirectory('touch -d @1000 a; ln -s a l');
  setModificationTime(`${root}/l`, 0n);
  expect(shell('stat -c %Y a', root)).toBe('1000');
  expect(() => setModificationTime(`${root}/missing`, 0n)).toThrow(
    `cannot set the time of ${root}/missing: no such file or directory`,
  );
});

test('the size limit is inclusive, and names the largest parts', ({ onTestFinished }) => {
  vi.stubEnv('DSH_SNAPSHOT_LIMIT', '2M');
  onTestFinished(() => void vi.unstubAllEnvs());
  const file = (name: string, size: number): Entry =>
    parseEntry('node', { name, kind: 'file', size, version: '' });
  const entries = [file('d/a', 1 << 20), file('d/b', 1 << 20)];
  expect(() => checkSizeLimit('it', { root: '/app', entries })).not.toThrow();
  expect(() => checkSizeLimit('it', { root: '/app', entries: [file('c', 1), ...entries] })).toThrow(
    'its largest parts are d/ (2MiB), c (1B);',
  );
});
