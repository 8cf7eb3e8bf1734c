/** Explains why a job was placed on its node, or why it is still pending. */
import { listPlacements } from '../jobs/job-registry.ts';
import { computeJobClass } from '../queue/capacity.ts';
import { listHolders } from '../queue/pending-reasons.ts';
import { toResourceRequest } from '../wire/resource-request.ts';
import type { PendingJob } from '../state/queue-state.ts';
import type { Context } from '../state/daemon-state.ts';
import type { ControlReply } from '../wire/control.ts';
import { DECISIONS_MAX } from '../placement/explain.ts';

/**
 * Returns the response to an `explain` request. For a placed job, the response contains the
 * placement decision. Otherwise it is a refusal, which says what the job is waiting for or that the
 * daemon has no record of the job.
 */
export function explainJob(
  context: Context,
  { id, job }: { readonly id: number; readonly job: number },
): ControlReply {
  const { state, nowMs } = context;
  const found = state.decisions.findLast((report) => report.job === job);
  if (found) {
    const { chosenMs, ...report } = found;
    const secondsAgo = (nowMs - chosenMs) / 1000;
    return { op: 'explained', id, decision: { ...report, secondsAgo } };
  }
  const pending = state.pendingJobs.get(job);
  const jobId =
    listPlacements(state.registry, nowMs).find((each) => each.job === job)?.id ?? `f${job}`;
  const reason = pending
    ? explainPending(context, pending, jobId)
    : `job ${jobId} has no record of its placement: dshd keeps the last ${DECISIONS_MAX}, until it restarts`;
  return { op: 'refused', id, reason };
}

function explainPending(context: Context, { reason, request }: PendingJob, jobId: string): string {
  const { nodeIndexes } = computeJobClass(context, request);
  const holders = listHolders(context, nodeIndexes, toResourceRequest(request.constraints));
  return [`job ${jobId} is waiting for ${reason}`, ...holders].join('\n');
}
