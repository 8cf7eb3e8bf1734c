/** Checks that the published types for policy modules match the daemon's own types. */
import { expectTypeOf, test } from 'vitest';
import type { Candidate, JobResources, Policy } from '../../../src/core/placement/cost.ts';
import type * as published from '../../../types/policy.d.ts';

test('the published policy types match those of the daemon', () => {
  expectTypeOf<published.Candidate>().toEqualTypeOf<Candidate>();
  expectTypeOf<published.JobResources>().toEqualTypeOf<JobResources>();
  expectTypeOf<Required<published.Policy>>().toExtend<Policy>();
});
