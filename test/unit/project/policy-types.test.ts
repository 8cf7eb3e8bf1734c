/** The published interface for policy modules agrees with the daemon's. */
import { expectTypeOf, test } from 'vitest';
import type { Candidate, Needs, Policy } from '../../../src/core/placement/cost.ts';
import type * as published from '../../../types/policy.d.ts';

test('the published types are those of the daemon', () => {
  expectTypeOf<published.Candidate>().toEqualTypeOf<Candidate>();
  expectTypeOf<published.Needs>().toEqualTypeOf<Needs>();
  expectTypeOf<Required<published.Policy>>().toExtend<Policy>();
});
