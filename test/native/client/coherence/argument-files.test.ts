/**
 * Tests which files the client finds in a command's arguments.
 *
 * @module-tag uniform-devices
 */
import { mkdirSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { decodeFileReports, type FileReport } from '../../../../src/core/wire/file-report.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';
import { waitForExit, prepareClient } from '../client.ts';
import { useFakeAgent } from '../fake-agent.ts';

const dsh = await prepareClient();
const agent = useFakeAgent(dsh.agentPath);

const directory = createTemporaryDirectory();
mkdirSync(join(directory, 'sub'));
writeFileSync(join(directory, 'a.c'), 'a');
writeFileSync(join(directory, 'sub/b.c'), 'bb');
writeFileSync(join(directory, 'a blank'), '');
symlinkSync('a.c', join(directory, 'link'));
symlinkSync('sub/new', join(directory, 'dangling'));
symlinkSync('sub', join(directory, 'way'));
const path = (name: string): string => join(directory, name);

test.each([
  ['a file', ['gcc', path('a.c')], [['file', 'a.c']]],
  ['a directory', ['ls', path('sub')], [['directory', 'sub']]],
  ['the directory of a missing file', ['cp', path('sub/new')], [['directory', 'sub']]],
  ['nothing for a path whose directory is missing', ['cp', path('none/new'), 'plain'], []],
  ['a directory attached to a short option', ['gcc', `-I${path('sub')}`], [['directory', 'sub']]],
  [
    'an output file attached to a short option',
    ['gcc', `-o${path('sub/x.o')}`],
    [['directory', 'sub']],
  ],
  [
    'a name with spaces, and its parts',
    ['cat', path('a blank')],
    [
      ['file', 'a blank'],
      ['directory', ''],
    ],
  ],
  ['the elements of a list', ['java', '-cp', `none:${path('a.c')},x`], [['file', 'a.c']]],
  ['the value of a long option', ['x', `--in=${path('a.c')}`], [['file', 'a.c']]],
  ['the value of an assignment', ['dd', `if=${path('sub/b.c')}`], [['file', 'sub/b.c']]],
  ['the files in a shell script', ['sh', '-c', `cat <${path('a.c')}|tr`], [['file', 'a.c']]],
  ['the program, if it is a path', [path('a.c')], [['file', 'a.c']]],
  [
    'a symbolic link and its target',
    ['cat', path('link'), path('dangling')],
    [
      ['file', 'link'],
      ['file', 'a.c'],
      ['file', 'dangling'],
      ['directory', 'sub'],
    ],
  ],
  [
    'a symbolic link and the directory that it points to',
    ['ls', path('way')],
    [
      ['file', 'way'],
      ['directory', 'sub'],
    ],
  ],
  [
    'the target of a symbolic link that is a parent directory',
    ['cc', `-o${path('way/x.o')}`],
    [['directory', 'sub']],
  ],
  ['nothing on another local filesystem', ['cat', '/proc/self/stat'], []],
])('reports %s', async (_, args, expected) => {
  expect((await getReports(args)).map(nameOf)).toEqual(expected);
});

test('reports sizes and times, for at most 1,024 files', async () => {
  const { mtimeNs, ctimeNs } = statSync(path('sub/b.c'), { bigint: true });
  const many = Array.from({ length: 1100 }, () => path('a.c'));
  const [file] = await getReports(['cat', path('sub/b.c')]);
  expect(file).toMatchObject({ bytes: 2n, mtimeNs, ctimeNs });
  expect(await getReports(['cat', ...many])).toHaveLength(1024);
});

/** Runs dsh with these arguments and returns the file reports in its request. */
async function getReports(args: readonly string[]): Promise<FileReport[]> {
  const child = dsh.start(['--coherence=on', ...args]);
  const { command, send } = await agent.accept();
  send({ type: 'exited', status: 0 });
  await waitForExit(child);
  return command.coherence!.argumentFiles.flatMap(decodeFileReports);
}

function nameOf({ kind, path: bytes }: FileReport): readonly [string, string] {
  const text = Buffer.from(bytes).toString();
  return [kind, text.slice(directory.length + 1)];
}
