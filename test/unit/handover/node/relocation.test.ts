/** Tests which texts count as paths into the project, and how an environment's files are rewritten. */
import { linkSync, readFileSync, readlinkSync, statSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { relocate, relocateEnvironment } from '../../../../src/handover/node/relocation.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';

test.each([
  ['/data/x', '/copy/x'],
  ['-I/data', '-I/copy'],
  ['/bin:/data/bin', '/bin:/copy/bin'],
  ['file:///data/x', 'file:///copy/x'],
  ['sqlite:////data/x', 'sqlite:////copy/x'],
  ['s3://data/x', 's3://data/x'],
  ['--out=s3://bucket/data/x', '--out=s3://bucket/data/x'],
  ['s3://bucket//data/x', 's3://bucket//data/x'],
  ['http://[::1]/data', 'http://[::1]/data'],
  ['file://localhost/data/x', 'file://localhost/copy/x'],
  ['s3://bucket/x,/data/x', 's3://bucket/x,/copy/x'],
  ['postgresql://db/app?sslrootcert=/data/x', 'postgresql://db/app?sslrootcert=/copy/x'],
  ['/database', '/database'],
  ['/data-old/x /data.bak', '/data-old/x /data.bak'],
])('%s becomes %s', (text, expected) => {
  expect(relocate(text, [['/data', '/copy']])).toBe(expected);
});

test('the longest path wins', () => {
  expect(
    relocate('/data/env/x /data/x', [
      ['/data', '/copy'],
      ['/data/env', '/env'],
    ]),
  ).toBe('/env/x /copy/x');
});

const SNAPSHOT = '__import__("os").environ["DSH_SNAPSHOT"]';
const pad = (text: string): string => text.padEnd(300, '\0');

test.each([
  ['script', '#!/env/bin/sh\n', '#!/copy/env/bin/sh\n'],
  ['padded', pad('/env/lib'), pad('/copy/env/lib')],
  ['unpadded', '/env/lib\0rest', '/env/lib\0rest'],
  ['a.py', "root = '/app/src'", `root = ${SNAPSHOT} + '/src'`],
  ['a.pth', '/app/src\n', `import sys; sys.path.append(${SNAPSHOT} + "/src")\n`],
  ['a.txt', '/app/src', '/app/src'],
])("an environment's file %s is rewritten, but not its earlier version", (name, text, expected) => {
  const [earlier, staging] = [createTemporaryDirectory(), createTemporaryDirectory()];
  writeFileSync(`${earlier}/${name}`, text, { mode: 0o700 });
  linkSync(`${earlier}/${name}`, `${staging}/${name}`);
  const links = [['bin/python', '/env/python']] as const;
  relocateEnvironment(staging, { links, moves: [['/env', '/copy/env']], importedRoots: ['/app'] });

  expect(readFileSync(`${staging}/${name}`, 'latin1')).toBe(expected);
  expect(statSync(`${staging}/${name}`).mode & 0o777).toBe(0o700);
  expect(readFileSync(`${earlier}/${name}`, 'latin1')).toBe(text);
  expect(readlinkSync(`${staging}/bin/python`)).toBe('/copy/env/python');
});
