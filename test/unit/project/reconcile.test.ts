/** Tests what `reconcile` decides for each combination of base, local and remote state. */
import { expect, test } from 'vitest';
import {
  type BaseUpdate,
  findRemoteChanges,
  parseBase,
  type Rejection,
  updateBase,
} from '../../../src/project/files/base.ts';
import { type Listing, reconcile } from '../../../src/project/files/reconcile.ts';
import { parseTree, toBase } from '../../fixtures/tree-notation.ts';

interface Options {
  readonly excluded?: readonly string[];
  readonly pinned?: readonly string[];
  readonly rejected?: Rejection['reason'];
}

/** Returns the plan as words such as `upload:a`. A rejection is about the remote state of `a`. */
function plan(base: string, local: string, remote: string, options: Options = {}): string {
  const toListing = (tree: string): Listing => ({
    ...parseTree(tree),
    pinnedNames: new Set(options.pinned),
  });
  const remoteVersion = parseTree(remote).entries.get('a')?.version;
  const rejections: BaseUpdate[] = options.rejected
    ? [{ type: 'reject', name: 'a', rejection: { remoteVersion, reason: options.rejected } }]
    : [];
  const all = [base, local, remote].flatMap((tree) => [...parseTree(tree).entries.keys()]);
  const result = reconcile({
    names: new Set(all.filter((name) => !options.excluded?.includes(name))),
    base: updateBase(toBase(base), rejections),
    local: toListing(local),
    remote: toListing(remote),
  });

  const label = (word: string, items: readonly { name: string }[]) =>
    items.map(({ name }) => `${word}:${name}`);
  return [
    ...label('trash', result.localRemovals),
    ...label('download', result.downloads),
    ...label('delete', result.remoteRemovals),
    ...label('upload', result.uploads),
    ...label('conflict', result.conflicts),
    ...label('blocked', result.blockedUploads),
    ...result.updates.map(({ type, name }) => `${type}:${name}`),
  ].join(' ');
}

test.each([
  ['', 'a=1', '', 'upload:a'],
  ['', '', 'a=1', 'download:a'],
  ['', 'a=1', 'a=2', 'conflict:a'],
  ['', 'a=1', 'a=1', 'upload:a agree:a'],
  ['', 'a=1', 'a=?', 'conflict:a'],
  ['a=1', 'a=1', 'a=1', ''],
  ['a=1', 'a=2', 'a=1', 'upload:a'],
  ['a=1', 'a=?', 'a=1', 'upload:a'],
  ['a=1', 'a=1', 'a=2', 'download:a'],
  ['a=1', 'a=1', 'a=?', 'download:a'],
  ['a=1', 'a=2', 'a=3', 'conflict:a'],
  ['a=1', 'a=?', 'a=?', 'conflict:a'],
  ['a=1', 'a=2', 'a=2', 'upload:a agree:a'],
  ['a=1', '', 'a=1', 'delete:a'],
  ['a=1', 'a=1', '', 'trash:a'],
  ['a=1', '', '', 'forget:a'],
  ['a=1', '', 'a=2', 'conflict:a'],
  ['a=1', 'a=2', '', 'conflict:a'],
  ['a=1', 'a=1', 'b=1', 'trash:a download:b'],
  ['a=1', 'b=1', 'a=1', 'delete:a upload:b'],
  // A tilde marks a file that has only been touched.
  ['a=1', 'a=1~', 'a=1', 'upload:a'],
  ['a=1', 'a=1', 'a=1~', 'download:a'],
  ['a=1', 'a=2', 'a=1~', 'upload:a agree:a'],
  ['a=1', 'a=1~', 'a=2', 'download:a'],
  ['a=1', 'a=1~', '', 'trash:a'],
  ['a=1', '', 'a=1~', 'delete:a agree:a'],
  ['a>x', 'a>x', 'a>y', 'download:a'],
  ['', 'a>x d/', 'a>x d/', 'agree:a agree:d'],
])('contents: base "%s", local "%s", remote "%s": %s', (base, local, remote, expected) => {
  expect(plan(base, local, remote)).toBe(expected);
});

test.each([
  ['a=1', 'a=1', 'a/ a/x=2', 'trash:a download:a download:a/x'],
  ['a=1', 'a/ a/x=2', 'a=1', 'delete:a upload:a upload:a/x'],
  ['a/ a/x=1', 'a/ a/x=1', 'a=2', 'trash:a/x trash:a download:a'],
  ['a/ a/x=1', 'a=2', 'a/ a/x=1', 'delete:a/x delete:a upload:a'],
  ['a=1', 'a=1', 'a>x', 'download:a'],
  ['a=1', '', 'a/', 'download:a'],
  ['a=1', 'a/', '', 'upload:a'],
  ['a=1', 'a=2', 'a/ a/x=3', 'conflict:a conflict:a/x'],
  ['a/', 'a/ a/x=1', 'a=2', 'conflict:a blocked:a/x'],
  ['a/', 'a=1', 'a/ a/x=2', 'conflict:a/x blocked:a'],
  ['a/ a/x=1', 'a/ a/x=1', '', 'trash:a/x trash:a'],
  ['a/ a/x=1', 'a/ a/x=1 a/y=2', '', 'trash:a/x upload:a/y'],
  ['a/', 'a/ a/b/', '', 'upload:a/b'],
  ['a/ a/x=1', '', 'a/ a/x=1 a/y=2', 'download:a/y delete:a/x'],
])('types: base "%s", local "%s", remote "%s": %s', (base, local, remote, expected) => {
  expect(plan(base, local, remote)).toBe(expected);
});

test.each([
  ['an ignored file keeps its directory', 'a/', '', 'a/ a/o=1', { excluded: ['a/o'] }, ''],
  ['also locally', 'a/', 'a/ a/o=1', '', { excluded: ['a/o'] }, ''],
  ['an empty one does not', 'a/', '', 'a/ a/o/', { excluded: ['a/o'] }, 'delete:a/o delete:a'],
  [
    'nor does bytecode',
    'a/',
    'a/ a/__pycache__/',
    '',
    { excluded: ['a/__pycache__'], pinned: ['a/__pycache__'] },
    'trash:a/__pycache__ trash:a',
  ],
  ['a file never replaces an ignored tree', 'a/', 'a=1', 'a/', { pinned: ['a'] }, 'blocked:a'],
  ['or its parent', 'a/', 'a=1', 'a/ a/o/', { excluded: ['a/o'], pinned: ['a/o'] }, 'blocked:a'],
  ['a file may go into an ignored tree', 'a/', 'a/ a/x=1', 'a/', { pinned: ['a'] }, 'upload:a/x'],
  ['an open file is not replaced', 'a=1', 'a=2', 'a=1', { pinned: ['a'] }, 'blocked:a'],
  ['or deleted', 'a=1', '', 'a=1', { pinned: ['a'] }, ''],
  ['an excluded name is left alone', 'a=1', 'a=2', 'a=3', { excluded: ['a'] }, ''],
])('%s', (_, base, local, remote, options, expected) => {
  expect(plan(base, local, remote, options)).toBe(expected);
});

test.each([
  ['conflict', 'a=1', 'a=2', 'a=3', 'upload:a'],
  ['conflict', 'a=1', 'a=1', 'a=3', 'upload:a'],
  ['conflict', 'a=1', 'a=1', '', 'upload:a'],
  ['conflict', '', '', 'a=3', 'delete:a'],
  ['refused', 'a=1', 'a=1', 'a=3', 'upload:a'],
  ['refused', '', '', 'a=3', ''],
  ['refused', 'a=1', '', 'a=3', 'delete:a'],
  ['skipped', '', '', 'a=3', ''],
  ['skipped', 'a=1', 'a=2', 'a=3', 'blocked:a'],
  ['skipped', 'a=1', '', 'a=3', ''],
] as const)(
  'after a rejection (%s): base "%s", local "%s", remote "%s": %s',
  (rejected, base, local, remote, expected) => {
    expect(plan(base, local, remote, { rejected })).toBe(expected);
  },
);

test('a rejected change is found again only once the remote file changes', () => {
  const find = (updates: BaseUpdate[], remote: string) => {
    const base = updateBase(toBase('a=1'), updates);
    const { changes, removals } = findRemoteChanges(base, parseTree(remote).entries.values());
    return [...changes.map(({ name }) => name), ...removals.map((name) => `-${name}`)].join(' ');
  };
  const reject = (remote: string): BaseUpdate => ({
    type: 'reject',
    name: 'a',
    rejection: { remoteVersion: parseTree(remote).entries.get('a')?.version, reason: 'conflict' },
  });
  expect([find([], 'a=1'), find([], 'a=2 b=1'), find([], '')]).toEqual(['', 'a b', '-a']);
  expect(['a=2', 'a=3', ''].map((each) => find([reject('a=2')], each))).toEqual(['', 'a', '-a']);
  expect(find([reject('')], '')).toBe('');
  expect(find([reject('a=2'), { type: 'expire', name: 'a' }], 'a=2')).toBe('a');
});

test.each([
  ['cancel', { type: 'cancel' }, { common: 1, rejected: 1, pending: 0 }],
  ['agree', { type: 'agree', state: { digest: '2' } }, { common: 1, rejected: 0, pending: 0 }],
  ['forget', { type: 'forget' }, { common: 0, rejected: 0, pending: 0 }],
] as const)('%s after a rejection and a pending copy', (_, update, sizes) => {
  const { common, rejected, pending } = updateBase(parseBase(), [
    { type: 'agree', name: 'a', state: { digest: '1' } },
    { type: 'reject', name: 'a', rejection: { remoteVersion: 'v', reason: 'conflict' } },
    { type: 'begin', name: 'a', copy: { receiver: 'remote', digest: '2' } },
    { ...update, name: 'a' },
  ]);
  expect({ common: common.size, rejected: rejected.size, pending: pending.size }).toEqual(sizes);
});
