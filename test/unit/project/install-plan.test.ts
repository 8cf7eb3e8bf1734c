/** Tests which of a node's results are installed, skipped or reported. */
import { expect, test } from 'vitest';
import {
  type InstallStep,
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
    stagedDigests: mapOf(entry.name, 'new'),
    localEntries: new Map(),
    localDigests: new Map(),
    protectedNames: new Set(),
    readErrors: new Map(),
    isProject: true,
    ...overrides,
  })[0];
}

function reportOf(reason: string): object {
  return { action: 'report', reason: expect.stringContaining(reason) };
}

test.each([
  [NONE, NONE, 'new', 'install', 'install'],
  [NONE, 'new', 'new', 'record', 'record'],
  [NONE, 'mine', 'new', 'report', 'report'],
  ['old', 'old', 'new', 'install', 'install'],
  ['old', 'new', 'new', 'record', 'record'],
  ['old', 'mine', 'new', 'report', 'report'],
  ['old', NONE, 'new', 'report', 'install'],
  ['old', 'old', 'old', 'record', 'record'],
  ['old', 'mine', 'old', 'record', 'record'],
  ['old', NONE, 'old', 'record', 'record'],
  [NONE, NONE, NONE, 'skip', 'skip'],
  ['old', 'mine', NONE, 'skip', 'skip'],
])(
  'base %s, local %s, staged %s: %s in the project, %s elsewhere',
  (base, local, staged, inProject, elsewhere) => {
    const entry = createEntry('out');
    const listings = {
      baseDigests: mapOf('out', base),
      stagedDigests: mapOf('out', staged),
      localEntries: mapOf('out', local ? entry : NONE),
      localDigests: mapOf('out', local),
    };
    expect(plan(entry, listings)?.action).toBe(inProject);
    expect(plan(entry, { ...listings, isProject: false })?.action).toBe(elsewhere);
  },
);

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
  expect(plan(createEntry(name))).toMatchObject(reportOf('copy it from /jobs/app yourself'));
});

test.each(['.gitignore', 'a.git/b', '..a', '...', 'a b\n'])('the name %j is accepted', (name) => {
  expect(plan(createEntry(name))).toMatchObject({ action: 'install', digest: 'new' });
});

test.each([
  ['latest', 'runs/3', { action: 'install', linkText: 'runs/3' }],
  ['runs/latest', '/jobs/app/runs/3', { action: 'install', linkText: '3' }],
  ['runs/top', '/jobs/app', { action: 'install', linkText: '..' }],
  ['self', '../app', { action: 'install', linkText: '.' }],
  ['up', '..', reportOf('outside the target')],
  ['sibling', '/jobs/app2', reportOf('outside the target')],
  ['hooks', '.git/hooks', reportOf('outside the target')],
])('the link %s to %s', (name, text, expected) => {
  expect(plan(createEntry(name, 'link', text))).toMatchObject(expected);
});

test.each([
  ['file', 'a/b/c', 'directory', { action: 'install' }],
  ['file', 'a/b/c', 'link', reportOf('the local link a;')],
  ['link', 'a/b', 'file', reportOf('the local file a;')],
  ['directory', 'a', 'link', reportOf('the local link a;')],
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
  ['it is protected', 'file', { protectedNames: new Set(['a']) }],
  ['it is a special file', 'other', {}],
  ['permission denied', 'file', { readErrors: mapOf('a', 'permission denied') }],
] as const)('reports: %s', (reason, kind, listings) => {
  expect(plan(createEntry('a', kind), listings)).toMatchObject(reportOf(reason));
});
