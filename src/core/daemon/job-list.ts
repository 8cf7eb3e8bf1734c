/** Builds the daemon's job list from its own placements and the published detached jobs. */
import type { DaemonState } from '../state/daemon-state.ts';
import type { JobReport } from '../wire/control-report.ts';
import { orderJobs } from '../jobs/job-order.ts';
import { listPlacements } from '../jobs/job-registry.ts';
import { isForeground, jobKey } from '../jobs/job-state.ts';
import { listPublishedJobs } from '../jobs/published-jobs.ts';

/** Returns the pending, running and recent jobs of all users, in the order of `orderJobs`. */
export function buildJobList(state: DaemonState, nowMs: number): JobReport[] {
  const rows = listPublishedJobs(state.publishedJobs, nowMs);
  for (const placement of listPlacements(state.registry, nowMs)) {
    const key = jobKey(placement);
    const published = rows.get(key);
    const pending = state.pendingJobs.get(placement.job);
    const isExecuting = placement.state === 'running' && placement.startedSecondsAgo !== undefined;
    if (published?.job === 0) {
      rows.set(key, withPlacement(published, placement));
    } else if (!published && (isForeground(placement) || isExecuting)) {
      rows.set(key, { ...placement, ...(pending && { reason: `waiting for ${pending.reason}` }) });
    }
  }
  return orderJobs([...rows.values()]);
}

/** Adds what only the daemon knows about a detached job. */
function withPlacement(row: JobReport, { job, pid, disconnectedSecondsAgo }: JobReport): JobReport {
  return { ...row, job, pid, disconnectedSecondsAgo };
}
