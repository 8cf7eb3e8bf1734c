/** Tests which results are refused because they would complete a repository. */
import { expect, test } from 'vitest';
import type { InstallStep } from '../../../src/project/receive/install-plan.ts';
import { findRepositoryParts } from '../../../src/project/receive/repository-parts.ts';
import { parseTree } from '../../fixtures/tree-notation.ts';

test.each([
  ['', 'HEAD=1 objects/ refs/', '', 'HEAD'],
  ['', 'd/head=1 d/Objects/a=1 d/REFS>x', '', 'd/head'],
  ['', 'HEAD>refs/a commondir=1', '', 'HEAD'],
  ['objects/ refs/', 'HEAD=1', '', 'HEAD'],
  ['HEAD=1 objects/ refs/', 'HEAD=2', '', 'HEAD'],
  ['HEAD=1', 'objects/ refs/a=1', '', 'objects refs'],
  ['HEAD=1 objects/ refs=1', 'refs=2', '', 'refs'],
  ['HEAD=1', 'commondir=1', '', 'commondir'],
  ['objects=1 refs/', 'HEAD=1 objects/', 'objects=1', 'HEAD'],
  ['HEAD=1 objects=1 refs/', 'objects/', 'objects=1', 'objects'],
  ['', 'HEAD=1 objects/', '', ''],
  ['', 'HEAD=1 d/objects/ d/refs/', '', ''],
  ['', 'HEAD/ objects/ refs/', '', ''],
  ['HEAD=1', 'objects/ refs/', 'HEAD=1', ''],
  ['HEAD=1 objects/ refs/', 'objects/a=1', '', ''],
])('local "%s", installed "%s", removed "%s": %s', (local, installed, removed, expected) => {
  const list = (tree: string) => [...parseTree(tree).entries.values()];
  const steps = [
    ...list(removed).map((entry): InstallStep => ({ entry, action: 'remove' })),
    ...list(installed).map(
      (entry): InstallStep => ({ entry, action: 'install', digest: '', isNew: true }),
    ),
  ];
  const { entries } = parseTree(local);
  expect(findRepositoryParts(steps, (name) => entries.has(name)).join(' ')).toBe(expected);
});
