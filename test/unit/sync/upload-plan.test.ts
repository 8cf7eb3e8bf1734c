/** Tests how an upload is planned, beyond what `reconcile` decides. */
import { expect, test } from 'vitest';
import { type BaseUpdate, parseBase, updateBase } from '../../../src/project/files/base.ts';
import { type Entry, parseEntry } from '../../../src/project/files/entry.ts';
import { planUpload } from '../../../src/sync/upload/upload-plan.ts';
import { parseTree, toBase } from '../../fixtures/tree-notation.ts';

interface Options {
  readonly pruned?: readonly string[];
  readonly open?: readonly string[];
  readonly rejected?: readonly string[];
  readonly isShared?: boolean;
}

const clocks = { localNowMs: 1e6, remoteNowMs: 1e6 };

function reject(name: string, remoteVersion: string | undefined): BaseUpdate {
  return { type: 'reject', name, rejection: { remoteVersion, reason: 'conflict' } };
}

/** Returns the plan as words such as `move:a`. */
function plan(baseTree: string, localTree: string, remoteTree: string, options: Options): string {
  const [local, { entries }] = [parseTree(localTree), parseTree(remoteTree)];
  const rejections = (options.rejected ?? []).map((name) =>
    reject(name, entries.get(name)?.version),
  );
  const base = updateBase(toBase(baseTree), rejections);
  const known = new Set([...base.common.keys(), ...base.rejected.keys()]);
  const absentNames = [...known].filter((name) => !local.entries.has(name));
  const remote = {
    entries,
    prunedNames: new Set(options.pruned),
    openNames: new Set(options.open),
  };
  const sides = {
    base,
    local,
    absentNames,
    unfetchedNames: new Set<string>(),
    preciousNames: new Set(absentNames.filter((name) => name === 'out')),
    remote,
    isShared: options.isShared ?? false,
  };
  const { trashed, removals, moves, directories, blocked, divergedNames } = planUpload(
    sides,
    clocks,
  );
  return [
    ...trashed.map(({ name }) => `trash:${name}`),
    ...removals.map(({ name }) => `remove:${name}`),
    ...moves.map((name) => `move:${name}`),
    ...directories.map((name) => `mkdir:${name}`),
    ...blocked.map(({ name, obstacle }) => `blocked:${name}:${obstacle}`),
    ...divergedNames.map((name) => `diverged:${name}`),
  ].join(' ');
}

test.each([
  ['a new tree moves as a whole', '', 'd/ d/a=1 d/b=1', '', {}, 'move:d mkdir:d'],
  ['a file in an old one moves alone', 'd/', 'd/ d/a=1', 'd/', {}, 'move:d/a'],
  ['a tree replaces a file', 'd=1', 'd/ d/a=1', 'd=1', {}, 'remove:d move:d mkdir:d'],
  ['a file and an ignored tree', 'd/', 'd=1', 'd/', { pruned: ['d'] }, 'blocked:d:d'],
  ['an edit of an open file', 'a=1', 'a=2', 'a=1', { open: ['a'] }, 'blocked:a:a'],
  ['a touch of an open file', 'a=1', 'a=1~', 'a=1', { open: ['a'] }, ''],
  ["a directory and the node's link", '', 'd/', 'd>/data', {}, ''],
  ['a file behind that link', '', 'd/ d/a=1', 'd>/data', {}, 'blocked:d/a:d'],
  ['a removal that has not been fetched', 'a=1', 'a=1', '', {}, 'diverged:a'],
  ['an included file', 'out=1 a=1', '', 'out=1 a=1', {}, 'trash:out remove:out remove:a'],
  ['a conflict', 'a=1', 'a=1', 'a=2 b=1', { rejected: ['a', 'b'] }, 'remove:b move:a'],
  [
    'a conflict while another command runs',
    'a=1',
    'a=1',
    'a=2 b=1',
    { rejected: ['a', 'b'], isShared: true },
    'diverged:a',
  ],
  ['and an edit', 'a=1', 'a=3', 'a=2', { rejected: ['a'], isShared: true }, 'move:a'],
])('%s', (_, base, local, remote, options, expected) => {
  expect(plan(base, local, remote, options)).toBe(expected);
});

/** Plans the times for the files `a`, `b` and `c`, which are in that order on both sides. */
function planTimes(changes: { local?: Entry; remote?: Entry; remoteSeconds?: number[] }) {
  const { remoteSeconds = [1, 2, 3] } = changes;
  const common = ['a', 'b', 'c'].map((name, at) => {
    const versions = {
      localVersion: `1 ${at + 1} 0`,
      remoteVersion: `1 ${remoteSeconds[at]} 0 644`,
    };
    return [name, { digest: 'old', ...versions }] as const;
  });
  const list = (side: 'local' | 'remote') => {
    const entries = common.map(([name, state]) => file(name, state[`${side}Version`]));
    return new Map([...entries, changes[side] ?? []].flat().map((each) => [each.name, each]));
  };
  const rejections = changes.remote ? [reject(changes.remote.name, changes.remote.version)] : [];
  const base = updateBase(parseBase({ common, rejected: [], pending: [] }), rejections);
  const digests = new Map(
    changes.local && [[changes.local.name, changes.local.size ? 'new' : 'old']],
  );
  const remote = { entries: list('remote'), prunedNames: new Set([]), openNames: new Set([]) };
  const local = { entries: list('local'), digests };
  const { times, touched } = planUpload(
    {
      base,
      local,
      absentNames: [],
      preciousNames: new Set(),
      unfetchedNames: new Set(),
      remote,
      isShared: false,
    },
    clocks,
  );
  const touchedNames = touched.map(({ name }) => name).join('');
  return [[...times].map(([name, { type }]) => `${name}:${type}`).join(' '), touchedNames];
}

function file(name: string, version: string, size = 0): Entry {
  // Only a node's version has a mode.
  return parseEntry(version.endsWith(' 644') ? 'find' : 'node', {
    name,
    kind: 'file',
    size,
    version,
  });
}

test.each([
  ['nothing has changed', {}, '', ''],
  ['only a ctime has changed', { local: file('a', '1 1 9') }, 'a:anchor', ''],
  ['a file is touched', { local: file('a', '1 9 9') }, 'a:current', ''],
  ['an edit has kept its time', { local: file('a', '1 1 9', 1) }, 'a:current', ''],
  ['a result is reverted', { remote: file('b', '1 9 9 644') }, 'b:current c:current', 'c'],
  ["a file is in the node's future", { remoteSeconds: [1, 2, 5000] }, 'c:current', 'c'],
])('the times if %s', (_, changes, ...expected) => {
  expect(planTimes(changes)).toEqual(expected);
});
