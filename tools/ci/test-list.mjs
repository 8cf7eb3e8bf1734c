/**
 * The tests that CI requires. The files in `test-list` group them by what they protect. `.ci/run`
 * has a budget of 25 minutes on two cores, so a test joins only for a promise or a risk that no
 * listed test covers.
 */
import { guarantees } from './test-list/guarantees.mjs';
import { guides } from './test-list/guides.mjs';
import { risks } from './test-list/risks.mjs';

/** All entries. `file` is relative to the project's root. */
export const listedTests = Object.values({ ...guarantees, ...guides, ...risks })
  .flatMap((group) => Object.entries(group))
  .flatMap(([path, names]) => names.map((name) => ({ file: `test/${path}.test.ts`, name })));
