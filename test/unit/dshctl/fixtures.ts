/** Builds fake nodes and jobs for the tests of dshctl's output. */
import type { NodeStatus } from '../../../src/core/wire/node-status.ts';
import type { JobReport } from '../../../src/core/wire/control-report.ts';
import { fakeJobReport, fakeNodeStatus } from '../../fixtures/fake-reports.ts';

/** Returns an idle node with 2 of 8 GiB free, with the given overrides. */
export function makeNode(overrides: Partial<NodeStatus> & { readonly name: string }): NodeStatus {
  return fakeNodeStatus(overrides.name, {
    load: 0,
    loadavg: 0,
    freeBytes: 2 * 2 ** 30,
    totalBytes: 8 * 2 ** 30,
    ageSeconds: 0.2,
    cost: 1,
    ...overrides,
  });
}

/**
 * Returns a compile job of ann's that was placed on h2 three seconds ago, with the given overrides.
 */
export function makeJob(overrides: Partial<JobReport> & { readonly job: number }): JobReport {
  const defaults = { node: 'h2', user: 'ann', command: 'gcc -c a.c', placedSecondsAgo: 3 };
  return fakeJobReport(overrides.job, { ...defaults, ...overrides });
}
