/** Builds the daemon's job list from its own placements and the published detached jobs. */
import type { DaemonState } from '../state/daemon-state.ts';
import type { JobReport } from '../wire/control-report.ts';
import { defaultConstraints } from '../wire/constraints.ts';
import { listNodeStatuses } from '../placement/responses.ts';
import { isHoldingGpus, withGpuUtilization } from '../jobs/job-gpus.ts';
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
  return orderJobs(addGpuUtilization(state, [...rows.values()], nowMs));
}

/** Adds what only the daemon knows about a detached job. */
function withPlacement(row: JobReport, placement: JobReport): JobReport {
  const { job, pid, gpuIndexes, disconnectedSecondsAgo } = placement;
  return { ...row, job, pid, gpuIndexes, disconnectedSecondsAgo };
}

function addGpuUtilization(state: DaemonState, jobs: JobReport[], nowMs: number): JobReport[] {
  const request = { client: 0, constraints: defaultConstraints };
  const nodes = jobs.some(isHoldingGpus) ? listNodeStatuses(state, request, nowMs) : [];
  return jobs.map((job) => withGpuUtilization(job, nodes));
}
