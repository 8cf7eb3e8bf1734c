/** Tests that a script reaches sh unchanged, whichever login shell reads its command line. */
import { spawnSync } from 'node:child_process';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { quoteForShell, wrapForLoginShell } from '../../../src/core/text/shell-command.ts';
import { condaPrefix } from '../../../tools/provision/conda-environments.mjs';

const CHARACTERS = `'"\\!$\n%\` ;#é07c(`;
const text = fc.string({ unit: fc.constantFrom(...CHARACTERS.split('')), maxLength: 30 });

for (const [shell, tags] of [
  ['bash', []],
  ['fish', ['fish']],
  [`${condaPrefix('nushell')}/bin/nu`, ['conda:nushell']],
] as const) {
  test(`with ${shell}`, { tags: [...tags] }, () => {
    const property = fc.property(text, (word) => {
      const command = `exec ${wrapForLoginShell(`printf %s ${quoteForShell(word)}`)}`;
      expect(spawnSync(shell, ['-c', command], { encoding: 'utf8' }).stdout).toBe(word);
    });
    return fc.assert(property, { numRuns: 40 });
  });
}
