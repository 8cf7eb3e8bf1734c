/** Tests the advice for a destination that ssh cannot reach. */
import { expect, test } from 'vitest';
import { suggestSshUrl } from '../../../../src/core/text/ssh-errors.ts';

test.each([
  ['pod:2222', 'ssh://pod:2222'],
  ['root@10.0.0.1:22', 'ssh://root@10.0.0.1:22'],
  ['root@[fe80::1]:22', 'ssh://root@[fe80::1]:22'],
  ['pod', undefined],
  ['fe80::1', undefined],
  ['ssh://pod:2222', undefined],
  ['slurm:41@7', undefined],
])('the spelling for %s is %s', (destination, url) => {
  expect(suggestSshUrl(destination)).toBe(url);
});
