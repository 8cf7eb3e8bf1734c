/** Which files in a command's arguments count. */
import { mkdirSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { decodeFileReports, type FileReport } from '../../../../src/core/wire/file-report.ts';
import { createTemporaryFolder } from '../../../fixtures/temporary-directory.ts';
import { ending, prepareClient } from '../client.ts';
import { startTestAgent, type TestAgent } from '../fake-agent.ts';

const dsh = await prepareClient();
let agent: TestAgent;
beforeEach(async () => {
  agent = await startTestAgent(dsh.environment['DSH_AGENT']!);
});
afterEach(() => agent.close());

const folder = createTemporaryFolder();
mkdirSync(join(folder, 'sub'));
writeFileSync(join(folder, 'a.c'), 'a');
writeFileSync(join(folder, 'sub/b.c'), 'bb');
writeFileSync(join(folder, 'a blank'), '');
symlinkSync('a.c', join(folder, 'link'));
symlinkSync('sub/new', join(folder, 'dangling'));
symlinkSync('sub', join(folder, 'way'));
const path = (name: string): string => join(folder, name);

test.each([
  ['a file', ['gcc', path('a.c')], [['file', 'a.c']]],
  ['a directory', ['ls', path('sub')], [['directory', 'sub']]],
  ['the directory of a file to come', ['cp', path('sub/new')], [['directory', 'sub']]],
  ['nothing of what has no directory', ['cp', path('none/new'), 'plain'], []],
  ['what compilers glue together', ['gcc', `-I${path('sub')}`], [['directory', 'sub']]],
  ['an output glued to its letter', ['gcc', `-o${path('sub/x.o')}`], [['directory', 'sub']]],
  [
    'a name with blanks, and its parts',
    ['cat', path('a blank')],
    [
      ['file', 'a blank'],
      ['directory', ''],
    ],
  ],
  ['a list', ['java', '-cp', `none:${path('a.c')},x`], [['file', 'a.c']]],
  ['the value of a long option', ['x', `--in=${path('a.c')}`], [['file', 'a.c']]],
  ['the value of an assignment', ['dd', `if=${path('sub/b.c')}`], [['file', 'sub/b.c']]],
  ['the words of a line of shell', ['sh', '-c', `cat <${path('a.c')}|tr`], [['file', 'a.c']]],
  ['the program, if it is a path', [path('a.c')], [['file', 'a.c']]],
  [
    'a link, and what it leads to',
    ['cat', path('link'), path('dangling')],
    [
      ['file', 'link'],
      ['file', 'a.c'],
      ['file', 'dangling'],
      ['directory', 'sub'],
    ],
  ],
  [
    'a link to a directory, and that',
    ['ls', path('way')],
    [
      ['file', 'way'],
      ['directory', 'sub'],
    ],
  ],
  ['the directory behind a link', ['cc', `-o${path('way/x.o')}`], [['directory', 'sub']]],
  ['nothing that is local', ['cat', '/proc/self/stat'], []],
])('%s', async (_, words, expected) => {
  expect((await readTold(words)).map(nameOf)).toEqual(expected);
});

test('sizes and times are told, and 1,024 files at most', async () => {
  const { mtimeNs, ctimeNs } = statSync(path('sub/b.c'), { bigint: true });
  const many = Array.from({ length: 1100 }, () => path('a.c'));
  const [file] = await readTold(['cat', path('sub/b.c')]);
  expect(file).toMatchObject({ bytes: 2n, mtimeNs, ctimeNs });
  expect(await readTold(['cat', ...many])).toHaveLength(1024);
});

/** What dsh reports about the files. */
async function readTold(words: readonly string[]): Promise<FileReport[]> {
  const child = dsh.start(['--coherence=on', ...words]);
  const { command, send } = await agent.accept();
  send({ type: 'exited', status: 0 });
  await ending(child);
  return command.coherence!.knownFiles.flatMap(decodeFileReports);
}

function nameOf({ kind, path: bytes }: FileReport): readonly [string, string] {
  const text = Buffer.from(bytes).toString();
  return [kind, text.slice(folder.length + 1)];
}
