/** Tests the validation of user-supplied policy modules. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { loadPlacementPolicy } from '../../../../src/dshd/settings/policy-module.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';

const directory = createTemporaryDirectory();

test.each([
  ['none', 'export const cost = () => 1', 'missing'],
  ['number', 'export default 7', 'expected a function cost(candidate, constraints)'],
  ['no-cost', "export default { name: 'a' }", 'cost: missing'],
  ['terms', 'export default { cost: () => 1, terms: {} }', 'terms: Invalid type'],
])('a policy module with an invalid export is rejected: %s', async (name, text, reason) => {
  const path = join(directory, `${name}.mjs`);
  writeFileSync(path, text);
  await expect(loadPlacementPolicy(path, () => {})).rejects.toThrow(`default export: ${reason}`);
});
