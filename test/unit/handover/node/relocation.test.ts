/** Tests which texts count as paths into the project, and how an environment's files are rewritten. */
import { linkSync, mkdirSync, readFileSync, readlinkSync, statSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { relocateEnvironment } from '../../../../src/handover/node/relocation.ts';
import { createMoves, relocate } from '../../../../src/project/copy/relocation.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';

test.each([
  ['/data/x', '/copy/x'],
  ['-I/data', '-I/copy'],
  ['cc -isystem/data -o/data/a', 'cc -isystem/copy -o/copy/a'],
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
  ['anna@backup:/data/out', 'anna@backup:/data/out'],
  ['scp /data/a backup:/data/', 'scp /copy/a backup:/data/'],
  ["DEST='[::1]:/data'", "DEST='[::1]:/data'"],
  ['hdfs:///data/x', 'hdfs:///data/x'],
  ['git+file:///data', 'git+file:///copy'],
  ['file:/data/x', 'file:/copy/x'],
  ['PYTHONPATH=lib:/data/src', 'PYTHONPATH=lib:/copy/src'],
  ['java -cp .:/data/a.jar', 'java -cp .:/copy/a.jar'],
  ['-javaagent:/data/a.jar', '-javaagent:/copy/a.jar'],
  ['-v /data:/mnt', '-v /copy:/mnt'],
  ['/database', '/database'],
  ['/data-old/x /data.bak', '/data-old/x /data.bak'],
])('%s becomes %s', (text, expected) => {
  expect(relocate(text, [['/data', '/copy']])).toBe(expected);
});

test.each([
  ['/my app/x', '/copy/x'],
  ['/my\\ app/x', '/copy/x'],
  ['/my app and more', '/copy and more'],
  ['/my app (2)/x', '/my app (2)/x'],
  ['/my\\ app\\ \\(2\\)/x', '/my\\ app\\ \\(2\\)/x'],
  ['/my app,old', '/my app,old'],
])('beside its neighbors, %s becomes %s', (text, expected) => {
  const parent = createTemporaryDirectory();
  for (const name of ['my app', 'my app (2)', 'my app,old']) mkdirSync(`${parent}/${name}`);
  const moves = createMoves([`${parent}/my app`], `${parent}/copy`);
  expect(relocate(parent + text, moves)).toBe(parent + expected);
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
