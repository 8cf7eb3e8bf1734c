/**
 * Checks that only one file per language contains the paths of the private directories, so that no
 * code can bypass that file's ownership check.
 */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const root = join(import.meta.dirname, '../../..');
const privatePathPattern =
  /tmp\\?\/dsh-|XDG_RUNTIME_DIR['"\]}]*\/|getenv\("XDG_RUNTIME_DIR|state\/dsh/;

function readCode(path: string): string {
  return readFileSync(join(root, path), 'utf8')
    .replaceAll(/^\s*\/\*[\s\S]*?\*\//gm, '')
    .replaceAll(/^\s*(?:\/\/|# ).*$/gm, '');
}

test('only one file per language contains the paths of the private directories', () => {
  const sources = ['bin', 'native', 'packaging', 'src']
    .flatMap((top) =>
      readdirSync(join(root, top), { recursive: true, encoding: 'utf8' }).map((name) =>
        join(top, name),
      ),
    )
    .filter((path) => statSync(join(root, path)).isFile());
  expect(sources.filter((path) => privatePathPattern.test(readCode(path))).toSorted()).toEqual([
    'native/common/private-directory.c',
    'src/core/text/private-directory-shell.ts',
    'src/installation/private-directory.ts',
  ]);
});
