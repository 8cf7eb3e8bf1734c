/** Tests the check of the names in `-x` and DSH_EXCLUDE. */
import { expect, test } from 'vitest';
import {
  checkExclusions,
  type ExclusionCheck,
  type ExclusionRequest,
} from '../../../../src/core/placement/exclusions.ts';

const nodes = ['kepler', 'curie'];
const plain: ExclusionRequest = {
  only: [],
  excludeOptions: [],
  excludeVariable: undefined,
  enclosingJob: undefined,
  files: 'mount',
};
const typo = 'unknown node keplr; did you mean kepler?';

test.each<[string, Partial<ExclusionRequest>, string[] | undefined, ExclusionCheck]>([
  ['nodes pass', { excludeOptions: ['kepler,curie'], excludeVariable: 'curie' }, nodes, {}],
  ['a host of -H passes', { only: ['a', 'b'], excludeOptions: ['b'] }, undefined, {}],
  ['a command that is not placed passes', { excludeOptions: ['keplr'] }, undefined, {}],
  [
    'a typo in -x is refused',
    { excludeOptions: ['curie', 'curie,keplr'] },
    nodes,
    { refusal: `--exclude: ${typo}` },
  ],
  [
    "in a job's script, it gets a notice",
    { excludeOptions: ['keplr'], enclosingJob: '4' },
    nodes,
    { notice: `--exclude: ${typo}` },
  ],
  [
    'a path gets a hint with --sync',
    { only: ['pod'], excludeOptions: ['data'], files: 'sync' },
    undefined,
    { refusal: expect.stringMatching(/data is no host of -H.* run dshctl uninclude PATH/) },
  ],
  [
    'a typo in the variable gets a notice',
    { excludeVariable: 'curie,keplr' },
    nodes,
    { notice: `DSH_EXCLUDE: ${typo}` },
  ],
  ["a job's variable is not checked", { excludeVariable: 'keplr', enclosingJob: '4' }, nodes, {}],
])('%s', (_, request, names, expected) => {
  expect(checkExclusions({ ...plain, ...request }, names)).toEqual(expected);
});
