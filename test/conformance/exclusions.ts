/** Tests of other projects' suites that cannot be compared, directly and through dsh. */
import { test } from 'vitest';
import { skipFor } from '../support/lab-requirements.ts';

export interface Exclusion {
  readonly names: readonly string[];
  readonly reason: string;
}

/** Registers them as skipped tests, so that the summary lists them. */
export function reportExclusions(suite: string, exclusions: readonly Exclusion[]): void {
  for (const { names, reason } of exclusions) {
    test(`of ${suite}: ${names.join(', ')}`, skipFor(reason), () => {});
  }
}
