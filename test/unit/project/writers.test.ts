/** Tests how writers are matched with a project's files. The texts are those of Linux's /proc. */
import { expect, test } from 'vitest';
import { matchWriters, parseWritableInodes } from '../../../src/project/files/writers.ts';

test.for([
  ['its own path', '7/fd/3', '/p/log', { openNames: ['log'] }],
  ['another base name', '7/fd/3', '/work/other', {}],
  ['a file that has just been closed', '7/fd/3', '', {}],
  ['a bind mount', '7/fd/3', '/work/log', { candidates: ['log'], procFiles: ['7/fdinfo/3'] }],
  ['a map', '7/map_files/a000-b000', '/work/log', { candidates: ['log'], procFiles: ['7/maps'] }],
  [
    'a bind mount inside the project',
    '7/fd/3',
    '/p/out/model',
    { openNames: ['out/model'], candidates: ['runs/model'], procFiles: ['7/fdinfo/3'] },
  ],
] as const)('matches a writer with %s', ([, link, path, expected]) => {
  const match = matchWriters('/p', [{ link, path }], ['log', 'out/model', 'runs/model']);
  expect(match).toEqual({ openNames: [], candidates: [], procFiles: [], ...expected });
});

test.for([
  ['O_WRONLY', 'pos:\t14\nflags:\t0100001\nmnt_id:\t32\nino:\t2819603\n', ['2819603']],
  ['O_RDWR', 'pos:\t0\nflags:\t02100002\nmnt_id:\t32\nino:\t12\n', ['12']],
  ['O_RDONLY', 'pos:\t0\nflags:\t02100000\nmnt_id:\t32\nino:\t12\n', []],
  ['a descriptor before Linux 5.14', 'pos:\t0\nflags:\t0100001\nmnt_id:\t32\n', []],
  ['a shared map', '7f10c000-7f10d000 rw-s 00000000 fe:00 41     /work/model\n', ['41']],
  ['a private map', '7f10c000-7f10d000 rw-p 00000000 fe:00 41     /work/model\n', []],
  ['a read-only map', '7f10c000-7f10d000 r--s 00000000 fe:00 41     /work/model\n', []],
] as const)('finds the writable inodes of %s', ([, text, expected]) => {
  expect([...parseWritableInodes(text)]).toEqual(expected);
});
