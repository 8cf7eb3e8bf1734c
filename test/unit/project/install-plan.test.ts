/** Tests which of a node's results are installed, removed, skipped or in conflict. */
import { expect, test } from 'vitest';
import { type Entry, parseEntry } from '../../../src/project/files/entry.ts';
import {
  type InstallStep,
  keepLargerFiles,
  type Listings,
  planInstallation,
} from '../../../src/project/receive/install-plan.ts';
import { parseTree, toBase } from '../../fixtures/tree-notation.ts';

function createEntry(name: string, kind: Entry['kind'] = 'file', version = ''): Entry {
  return parseEntry('node', { name, kind, size: 0, version });
}

function toLocal(tree: string): Listings['local'] {
  return { ...parseTree(tree), pinnedNames: new Set() };
}

/** Plans one change. By default, it has arrived, and the project is empty. */
function plan(entry: Entry, overrides: Partial<Listings> = {}): InstallStep | undefined {
  return planInstallation({
    remoteRoot: '/jobs/app',
    changes: [entry],
    base: toBase(''),
    removals: [],
    remoteDigests: new Map([[entry.name, 'new']]),
    local: toLocal(''),
    refusals: new Map(),
    readErrors: new Map(),
    deferredNames: new Set(),
    ...overrides,
  }).steps[0];
}

function stepOf(action: InstallStep['action'], reason: string): object {
  return { action, reason: expect.stringContaining(reason) };
}

test.each([
  ['', '', 'a=new', 'install'],
  ['', 'a=new', 'a=new', undefined],
  ['', 'a=mine', 'a=new', 'conflict'],
  ['a=old', 'a=old', 'a=new', 'install'],
  ['a=old', 'a=mine', 'a=new', 'conflict'],
  ['a=old', 'a=old', 'a=old~', 'touch'],
  ['a=old', 'a=mine', 'a=old~', undefined],
  ['', '', 'a=?', 'download'],
  ['a=old', '', 'a=?', 'compare'],
  ['a=old', 'a=mine', 'a=?', 'compare'],
])('base "%s", local "%s", remote "%s": %s', (base, local, remote, action) => {
  const { entries, digests } = parseTree(remote);
  const listings = { base: toBase(base), local: toLocal(local), remoteDigests: digests };
  expect(plan(entries.get('a')!, listings)?.action).toBe(action);
});

test.each([
  ['remove', 'a=old', {}],
  ['conflict', 'a=mine', {}],
  ['defer', 'a=old', { deferredNames: new Set(['a']) }],
  ['keep', 'a=old', { refusals: new Map([['a', 'it is protected']]) }],
  [undefined, '', {}],
])('a removal: %s', (action, local, overrides) => {
  const listings = { changes: [], removals: ['a'], base: toBase('a=old'), local: toLocal(local) };
  expect(plan(createEntry('a'), { ...listings, ...overrides })?.action).toBe(action);
});

test('a removed directory that has other files is kept', () => {
  const listings = { changes: [], removals: ['d'], base: toBase('d/'), local: toLocal('d/ d/a=1') };
  expect(plan(createEntry('d'), listings)?.action).toBe('keep');
});

test.each([
  [9, true],
  [10, false],
  [11, false],
])('a file of 10 bytes that one of %i replaces is kept: %s', (size, keepsPrevious) => {
  const local = toLocal('out=0123456789');
  const step = plan({ ...createEntry('out'), size }, { local, base: toBase('out=0123456789') });
  expect(keepLargerFiles([step!], { local })).toMatchObject([{ action: 'install', keepsPrevious }]);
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
  ['latest', './runs/', { action: 'install', linkText: './runs/' }],
  ['runs/latest', '/jobs/app/runs/3', { action: 'install', linkText: '3' }],
  ['runs/top', '/jobs/app', { action: 'install', linkText: '..' }],
  ['self', '../app', { action: 'install', linkText: '.' }],
  ['d/up', '../self/..', stepOf('skip', 'may be outside the project')],
  ['up', '..', stepOf('skip', 'outside the project')],
  ['sibling', '/jobs/app2', stepOf('skip', 'outside the project')],
  ['hooks', '.git/hooks', stepOf('skip', 'outside the project')],
])('the link %s to %s', (name, text, expected) => {
  expect(plan(createEntry(name, 'link', text))).toMatchObject(expected);
});

test.each([
  ['file', 'a/b/c', 'a/', { action: 'install' }],
  ['file', 'a/b/c', 'a>x', stepOf('conflict', 'the local link a ')],
  ['link', 'a/b', 'a=1', stepOf('conflict', 'the local file a ')],
  ['file', 'a', 'a/', stepOf('conflict', 'the local directory a ')],
  ['directory', 'a', 'a>x', stepOf('conflict', 'the local link a ')],
  ['directory', 'ab', 'a=1', { action: 'install' }],
] as const)('the %s %s beside the local %s', (kind, name, local, expected) => {
  expect(plan(createEntry(name, kind), { local: toLocal(local) })).toMatchObject(expected);
});

test.each([
  ['refuse', 'it is protected', 'file', { refusals: new Map([['a', 'it is protected']]) }],
  ['skip', 'it is a special file', 'other', {}],
  ['conflict', 'denied', 'file', { local: toLocal('a=?'), readErrors: new Map([['a', 'denied']]) }],
] as const)('%s: %s', (action, reason, kind, listings) => {
  expect(plan(createEntry('a', kind), listings)).toMatchObject(stepOf(action, reason));
});

test.each([
  ['remove', 'a directory', createEntry('d', 'directory')],
  ['skip', 'unreadable', createEntry('d', 'other')],
  ['skip', 'a link to another disk', createEntry('d', 'link', '/scratch/d')],
])('the first step for a missing d/a is to %s if d is %s', (action, _, directory) => {
  const tree = 'd/ d/a=old';
  const step = plan(directory, { removals: ['d/a'], base: toBase(tree), local: toLocal(tree) });
  expect(step?.action).toBe(action);
});
