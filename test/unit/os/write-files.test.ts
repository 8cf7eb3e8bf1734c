/** Tests replacing a file atomically. */
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { replaceFile, replaceFileSync } from '../../../src/os/write-files.ts';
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
