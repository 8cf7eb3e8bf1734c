/** Tests the interpretation of systemd-logind's settings. */
import { expect, test } from 'vitest';
import { killsUserProcesses } from '../../../src/os/logind.ts';

test.each([
  ['', []],
  ['b false\nas 0\nas 0\n', []],
  ['b true\nas 0\nas 0\n', ['ann', 'anna']],
  ['b true\nas 0\nas 1 "anna"\n', ['root', 'ann']],
  ['b true\nas 1 "anna"\nas 0\n', ['anna']],
  ['b false\nas 2 "ann" "anna"\nas 1 "ann"\n', ['anna']],
])('the settings %j kill the processes of %j', (output, users) => {
  expect(['root', 'ann', 'anna'].filter((user) => killsUserProcesses(output, user))).toEqual(users);
});
