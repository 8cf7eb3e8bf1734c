/** Tests when a copied environment gets a new name. */
import { expect, test } from 'vitest';
import { nameEnvironments, type Snapshot } from '../../../src/handover/snapshot.ts';

/** Returns the names of a base environment and of a virtualenv on top of it. */
function name(versions: readonly [string, string], inputs = 'one'): string[] {
  const environments = versions.map((version, at) => {
    const entries = [{ name: 'python', kind: 'file', size: 1, version }];
    return {
      root: `/env${at}`,
      alias: `/env${at}`,
      entries,
      directories: [],
      ignored: [],
      links: [],
    };
  });
  return nameEnvironments({ environments } as unknown as Snapshot, inputs);
}

test.each([
  ['nothing', name(['1', '1']), [false, false]],
  ['the virtualenv', name(['1', '2']), [false, true]],
  ['the base', name(['2', '1']), [true, true]],
  ['another input', name(['1', '1'], 'two'), [true, true]],
])('the names that change along with %s', (_, names, expected) => {
  const original = name(['1', '1']);
  expect(names.map((each, at) => each !== original[at])).toEqual(expected);
});
