/** Tests where a node puts new snapshots. */
import { expect, test } from 'vitest';
import { chooseDataHome } from '../../../../src/handover/node/store.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';

const volume = createTemporaryDirectory();

test.each([
  ['the variable', '/data', volume, '/data'],
  ['the last place, if the variable is unset', '', volume, volume],
  ['the last place, if the variable is relative', 'data', volume, volume],
  ['the default, if that place is gone', '', `${volume}/gone`, ''],
  ['the default at first', '', '', ''],
])('chooses %s', (_, variable, last, expected) => {
  expect(chooseDataHome(variable, last)).toBe(expected);
});
