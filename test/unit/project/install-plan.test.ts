/** Tests which of a node's results are installed, removed, skipped or in conflict. */
import { expect, test } from 'vitest';
import {
  type InstallStep,
  keepLargerFiles,
  type Listings,
  planInstallation,
} from '../../../src/project/install-plan.ts';
import type { Entry } from '../../../src/project/listing.ts';

const NONE = undefined;

function createEntry(name: string, kind: Entry['kind'] = 'file', version = ''): Entry {
  return { name, kind, size: 0, version };
}

function mapOf<Value>(name: string, value: Value | undefined): Map<string, Value> {
  return new Map(value === undefined ? [] : [[name, value]]);
}

/** Plans one change. By default, it has arrived, and the project is empty. */
function plan(entry: Entry, overrides: Partial<Listings> = {}): InstallStep | undefined {
  return planInstallation({
    remoteRoot: '/jobs/app',
    changes: [entry],
    baseDigests: new Map(),
    removals: [],
    remoteDigests: mapOf(entry.name, 'new'),
    localEntries: new Map(),
    localDigests: new Map(),
    protectedNames: new Set(),
    readErrors: new Map(),
    deferredNames: new Set(),
    ...overrides,
  })[0];
}

function stepOf(action: 'skip' | 'conflict', reason: string): object {
  return { action, reason: expect.stringContaining(reason) };
}

test.each([
  [NONE, NONE, 'new', 'install'],
  [NONE, 'new', 'new', 'record'],
  [NONE, 'mine', 'new', 'conflict'],
  ['old', 'old', 'new', 'install'],
  ['old', 'new', 'new', 'record'],
  ['old', 'mine', 'new', 'conflict'],
  ['old', NONE, 'new', 'conflict'],
  ['old', 'old', 'old', 'record'],
  ['old', 'mine', 'old', 'record'],
  ['old', NONE, 'old', 'record'],
  [NONE, NONE, NONE, 'download'],
  ['old', NONE, NONE, 'compare'],
  ['old', 'mine', NONE, 'compare'],
])('base %s, local %s, remote %s: %s', (base, local, remote, action) => {
  const entry = createEntry('out');
  const listings = {
    baseDigests: mapOf('out', base),
    remoteDigests: mapOf('out', remote),
    localEntries: mapOf('out', local ? entry : NONE),
    localDigests: mapOf('out', local),
  };
  expect(plan(entry, listings)?.action).toBe(action);
});

test.each([
  [9, true],
  [10, false],
  [11, false],
])('a file of 10 bytes that one of %i replaces is kept: %s', (size, keepsPrevious) => {
  const listing = {
    localEntries: mapOf('out', { ...createEntry('out'), size: 10 }),
    localDigests: mapOf('out', 'old'),
    protectedNames: new Set<string>(),
    readErrors: new Map(),
  };
  const step = plan(
    { ...createEntry('out'), size },
    { ...listing, baseDigests: mapOf('out', 'old') },
  );
  expect(keepLargerFiles([step!], listing)).toMatchObject([{ action: 'install', keepsPrevious }]);
});

test('a torn download is not installed', () => {
  expect(plan(createEntry('out'), { deferredNames: new Set(['out']) })?.action).toBe('defer');
});

test.each([
  ['a\\[1]', 'skip'],
  ['d\\*/a', 'skip'],
  ['a\\?', 'skip'],
  ['a\\]', 'skip'],
  [`${'d/'.repeat(1000)}a`, 'skip'],
  ['a[1]*?', 'install'],
  ['a\\b[1]', 'install'],
])('the name %#, which may confuse rsync', (name, action) => {
  expect(plan(createEntry(name))?.action).toBe(action);
});

test.each([
  '',
  '.',
  '/etc/a',
  '../a',
  'a/../b',
  'a//b',
  'a/',
  'a\0',
  '.git',
  'a/.GIT/b',
  '.git. /a',
  'GIT~1/a',
  '.dsh-fetch-1/link',
])('the name %j is refused', (name) => {
  expect(plan(createEntry(name))).toMatchObject(
    stepOf('skip', 'it is in .git or outside the project'),
  );
});

test.each(['.gitignore', 'a.git/b', '..a', '...', 'a b\n'])('the name %j is accepted', (name) => {
  expect(plan(createEntry(name))).toMatchObject({ action: 'install', digest: 'new' });
});

test.each([
  ['latest', 'runs/3', { action: 'install', linkText: 'runs/3' }],
  ['runs/latest', '/jobs/app/runs/3', { action: 'install', linkText: '3' }],
  ['runs/top', '/jobs/app', { action: 'install', linkText: '..' }],
  ['self', '../app', { action: 'install', linkText: '.' }],
  ['up', '..', stepOf('skip', 'outside the project')],
  ['sibling', '/jobs/app2', stepOf('skip', 'outside the project')],
  ['hooks', '.git/hooks', stepOf('skip', 'outside the project')],
])('the link %s to %s', (name, text, expected) => {
  expect(plan(createEntry(name, 'link', text))).toMatchObject(expected);
});

test.each([
  ['file', 'a/b/c', 'directory', { action: 'install' }],
  ['file', 'a/b/c', 'link', stepOf('conflict', 'the local link a ')],
  ['link', 'a/b', 'file', stepOf('conflict', 'the local file a ')],
  ['file', 'a', 'directory', stepOf('conflict', 'the local directory a ')],
  ['directory', 'a', 'link', stepOf('conflict', 'the local link a ')],
  ['directory', 'ab', 'file', { action: 'install' }],
] as const)('the %s %s, where a is a local %s', (kind, name, localKind, expected) => {
  const localEntries = mapOf('a', createEntry('a', localKind));
  expect(plan(createEntry(name, kind), { localEntries })).toMatchObject(expected);
});

test('a directory may replace a file that both sides have deleted', () => {
  const step = plan(createEntry('a', 'directory'), { baseDigests: mapOf('a', 'old') });
  expect(step?.action).toBe('install');
});

test.each([
  ['skip', 'it is protected', 'file', { protectedNames: new Set(['a']) }],
  ['skip', 'it is a special file', 'other', {}],
  ['conflict', 'permission denied', 'file', { readErrors: mapOf('a', 'permission denied') }],
] as const)('%s: %s', (action, reason, kind, listings) => {
  expect(plan(createEntry('a', kind), listings)).toMatchObject(stepOf(action, reason));
});

test.each([
  ['remove', 'a directory', createEntry('d', 'directory')],
  ['skip', 'unreadable', createEntry('d', 'other')],
  ['skip', 'a link to another disk', createEntry('d', 'link', '/scratch/d')],
])('the first step for a missing d/a is to %s if d is %s', (action, _, directory) => {
  const step = plan(directory, {
    removals: ['d/a'],
    baseDigests: mapOf('d/a', 'old'),
    localEntries: mapOf('d/a', createEntry('d/a')),
    localDigests: mapOf('d/a', 'old'),
  });
  expect(step?.action).toBe(action);
});
