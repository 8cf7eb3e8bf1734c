/** Tests replacing a file atomically, and removing a tree. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { removeTree, replaceFile, replaceFileSync } from '../../../src/os/write-files.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

describe.each([
  ['replaceFile', replaceFile],
  ['replaceFileSync', replaceFileSync],
] as const)('%s', (_, replace) => {
  test('puts a new file in place, with the exact mode', async () => {
    const path = `${createTemporaryDirectory()}/file`;
    writeFileSync(path, 'old');
    const { ino } = statSync(path);
    await replace(path, 'new', { mode: 0o666 });
    expect(readFileSync(path, 'utf8')).toBe('new');
    expect(statSync(path).ino).not.toBe(ino);
    expect(statSync(path).mode & 0o777).toBe(0o666);
  });

  test('leaves no temporary file after a failure', async () => {
    const directory = createTemporaryDirectory();
    mkdirSync(`${directory}/file`);
    await expect(async () => replace(`${directory}/file`, 'new')).rejects.toThrow('EISDIR');
    expect(readdirSync(directory)).toEqual(['file']);
  });
});

test('a tree is removed although another process removes some of its files', async () => {
  const tree = `${createTemporaryDirectory()}/tree`;
  mkdirSync(tree);
  for (let index = 0; index < 2000; index += 1) writeFileSync(`${tree}/${index}`, '');
  const rival = spawn('sh', ['-c', 'echo; exec rm -f "$0"/*[13579]', tree]);
  const exited = once(rival, 'exit');
  await once(rival.stdout, 'data');
  removeTree(tree);
  expect(existsSync(tree)).toBe(false);
  await exited;
});
