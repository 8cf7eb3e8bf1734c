/**
 * The dispatcher's side of fair share: what each user holds, and the order of each user's own jobs.
 * Every user has two _accounts_, one for GPU jobs and one for CPU jobs.
 *
 * @see docs/internals/decisions/0003-distributed-queue.md
 */
import { nodeId } from '../cluster/cluster.ts';
import type { Context, DaemonState } from '../state/daemon-state.ts';
import type { GrantedGpu } from '../gpus.ts';
import type { PlacementRequest } from '../state/placement-state.ts';
import type { Account, PendingJob } from '../state/queue-state.ts';
import { HELD_SCALE } from '../wire/resource-request.ts';

/** The longest that a request is assumed to take from the job service to the daemon. */
const JITTER_MS = 5000;

/** Returns the accounts that have pending jobs, in fair-share order. */
export function listAccounts({ pendingJobs, jobs }: DaemonState): Account<PendingJob>[] {
  const accounts = new Map<number | undefined, Account<PendingJob>>();
  const oldestFirst = [...pendingJobs.values()].sort((a, b) => a.submittedMs - b.submittedMs);
  for (const pending of oldestFirst) {
    const account = accounts.get(pending.account) ?? { held: 0, turnMs: Infinity, jobs: [] };
    accounts.set(pending.account, account);
    account.turnMs = Math.min(account.turnMs, pending.turnMs);
    account.jobs.push(pending);
  }
  for (const placed of jobs.values()) {
    const account = accounts.get(placed.account);
    if (account) account.held += placed.held;
  }
  return [...accounts.values()].sort(compareAccounts);
}

/** Puts the account that holds less first, and among equals, the one that has waited longer. */
export function compareAccounts(a: Account<unknown>, b: Account<unknown>): number {
  return a.held - b.held || a.turnMs - b.turnMs;
}

/** Returns the ID of a user's account for jobs with this many GPUs. All nodes derive the same ID. */
export function getAccountId(user: string, gpus: number): number {
  return nodeId(`${gpus > 0 ? 'gpu' : 'cpu'} ${user}`);
}

/** Returns whether a job counts toward fair share. dshd verifies the user of these jobs only. */
export function isAccounted({
  constraints,
  label,
}: Pick<PlacementRequest, 'constraints' | 'label'>): boolean {
  return constraints.wait !== undefined || label?.detached !== undefined;
}

/** Returns the number of GPUs in a grant. A share counts as its fraction of the GPU's memory. */
export function countGpus(gpus: readonly GrantedGpu[] = []): number {
  const share = gpus[0]?.share;
  if (!share || share.bytes >= share.capacityBytes) return gpus.length;
  return Math.ceil((HELD_SCALE * share.bytes) / share.capacityBytes) / HELD_SCALE;
}

/**
 * Returns when a detached job was submitted. The result is never just before that of an earlier job
 * or array task, so that varying delays cannot reorder them.
 */
export function resolveSubmissionTime(
  { state, nowMs }: Context,
  request: PlacementRequest,
): number {
  const parseId = ({ label }: PlacementRequest) => Number.parseInt(label?.detached ?? '', 10);
  const claimedMs = nowMs - (request.constraints.wait?.waitedMs ?? 0);
  let latestMs = claimedMs;
  for (const { request: other, submittedMs } of state.pendingJobs.values()) {
    const isJustAfter = submittedMs > latestMs && submittedMs < claimedMs + JITTER_MS;
    if (isJustAfter && other.client === request.client && parseId(other) <= parseId(request)) {
      latestMs = submittedMs;
    }
  }
  return latestMs;
}
