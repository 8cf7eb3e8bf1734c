/** Tests of other projects' suites that cannot be compared, directly and through dsh. */
import { test } from 'vitest';

export interface Exclusion {
  readonly names: readonly string[];
  readonly reason: string;
}

/** Registers them as skipped tests, so that each run reports the reasons. */
export function reportExclusions(suite: string, exclusions: readonly Exclusion[]): void {
  for (const { names, reason } of exclusions) {
    test(`of ${suite}: ${names.join(', ')}`, ({ skip }) => skip(reason));
  }
}
