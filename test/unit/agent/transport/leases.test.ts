/** Tests the default leases. */
import { expect, test } from 'vitest';
import type { JobRequest } from '../../../../src/agent/request.ts';
import { getLeaseMs } from '../../../../src/agent/transport/leases.ts';

test.for<[Partial<JobRequest>, number]>([
  [{}, 86_400],
  [{ enclosingJob: '41' }, 7 * 86_400],
  [{ enclosingJob: '41', leaseMs: 5000 }, 5],
  [{ enclosingJob: '41', isRecipe: true }, 15],
])('the lease of %j is %i seconds', ([request, seconds]) => {
  expect(getLeaseMs(request as JobRequest)).toBe(1000 * seconds);
});
