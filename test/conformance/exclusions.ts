/**
 * Reports the tests of third-party suites whose results cannot be compared with and without dsh.
 */
import { test } from 'vitest';

/** Tests that are excluded from a suite for the same reason. */
export interface Exclusion {
  readonly names: readonly string[];
  readonly reason: string;
}

/** Registers the exclusions as skipped tests, so that every run reports the reasons. */
export function reportExclusions(suite: string, exclusions: readonly Exclusion[]): void {
  for (const { names, reason } of exclusions) {
    test(`${suite} excludes ${names.join(', ')}`, ({ skip }) => skip(reason));
  }
}
