/** Tests what counts as a job's result, and as a change that prevents `--after`. */
import { expect, test } from 'vitest';
import { describeChange } from '../../../../src/handover/caller/chain.ts';
import { formatGitFetch } from '../../../../src/handover/caller/commits.ts';
import {
  listRemoved,
  listTouched,
  selectResults,
} from '../../../../src/handover/caller/results.ts';
import {
  createUnreadableEntry,
  type Entry,
  parseEntry,
} from '../../../../src/project/files/entry.ts';

const directory: Entry = { name: 'd', kind: 'directory', size: 0, version: '' };
const file: Entry = parseEntry('node', { name: 'd/a', kind: 'file', size: 3, version: '3 1 1' });
const submitted = [
  { ...directory, digest: 'directory ' },
  { ...file, digest: 'old' },
  { name: 'd/__pycache__/a.pyc', version: '3 1 1', digest: 'old' },
];

test.each([
  ['unchanged', file, undefined, []],
  ['touched', { ...file, version: '3 2 2' }, 'old', []],
  ['edited', { ...file, version: '3 2 2' }, 'new', ['d', 'd/a']],
  ['longer', { ...file, size: 30, version: '30 2 2' }, undefined, ['d', 'd/a']],
  ['unreadable', createUnreadableEntry('d/a'), undefined, ['d', 'd/a']],
  ['new', { ...file, name: 'd/b' }, undefined, ['d', 'd/b']],
] as const)('the results if a file is %s', (_, entry, digest, expected) => {
  const entries = [directory, entry];
  expect(listTouched(entries, submitted)).toEqual(digest ? ['d/a'] : []);
  const digests = new Map(digest ? [['d/a', digest]] : []);
  expect(selectResults(entries, submitted, digests).map(({ name }) => name)).toEqual(expected);
});

test.each([
  ['exists', [directory, file], []],
  ['is missing', [directory], ['d/a']],
  ['is in an unreadable directory', [createUnreadableEntry('d')], []],
] as const)('the removals if a submitted file %s', (_, entries, expected) => {
  expect(listRemoved(entries, submitted)).toEqual(expected);
});

test.each([
  [{ a: '1' }, undefined],
  [{ a: '1', '__pycache__/a.pyc': '1' }, undefined],
  [{ a: '2' }, 'a has changed'],
  [{ a: '1', b: '1' }, 'b has been added'],
  [{}, 'a has been removed'],
])('a project with the file a has become %j', (now, expected) => {
  expect(describeChange(new Map([['a', '1']]), new Map(Object.entries(now)))).toBe(expected);
});

test.each([
  ['pod', 'ssh', "git -C '/my app' fetch --update-shallow pod:/copy"],
  ['ssh://root@pod:22', 'ssh', "git -C '/my app' fetch --update-shallow ssh://root@pod:22/copy"],
  [
    'pod',
    'ssh -p 2',
    "git -C '/my app' -c 'core.sshCommand=ssh -p 2' fetch --update-shallow pod:/copy",
  ],
])('the command that gets a commit from %s with %s', (destination, remoteShell, expected) => {
  const host = { name: 'pod', destination, isLocal: false };
  const record = { id: 'pod:1', root: '/my app', directory: '/copy', host, remoteShell };
  expect(formatGitFetch(record, ['0123456789'])).toBe(`${expected} 0123456789:dsh/pod-1/01234567`);
});
