/** Tests that the installer never modifies files that it did not create. */
import { mkdirSync, readFileSync, readlinkSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { describe, expect, test } from 'vitest';
import { runCommand } from '../../../tools/lab/run-command.ts';
import { prepareInstallation } from '../../fixtures/installation.ts';

function write(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  writeFileSync(path, text, { mode: 0o755 });
}

/**
 * Each function creates a conflicting file and returns a reader, which yields `mine` while the file
 * is intact.
 */
const foreignFiles = Object.entries({
  'a file': (path: string) => {
    write(path, 'mine');
    return () => readFileSync(path, 'utf8');
  },
  'a dangling symlink': (path: string) => {
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    symlinkSync('mine', path);
    return () => readlinkSync(path);
  },
});

describe.each(foreignFiles)('%s at the target path', (_, create) => {
  test.each(['bin/dsh', 'share/man/man1/dsh.1', 'share/zsh/site-functions/_dsh', 'lib/dsh'])(
    'aborts the installer before any change, if the path is %s',
    async (name) => {
      const installation = prepareInstallation();
      const path = `${installation.prefix}/${name}`;
      const read = create(path);
      expect(await installation.install()).toMatchObject({
        status: 1,
        stderr: expect.stringContaining(`${path} belongs to another program`),
      });
      const found = await runCommand(['find', installation.prefix, '-not', '-type', 'd']);
      expect([found.stdout, read()]).toEqual([`${path}\n`, 'mine']);
    },
  );
});
