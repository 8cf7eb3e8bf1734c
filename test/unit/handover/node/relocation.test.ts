/** Tests which texts count as paths into the project. */
import { expect, test } from 'vitest';
import { relocate } from '../../../../src/handover/node/relocation.ts';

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
