/**
 * Passes the reservation of an array's finished task on to its next pending one, which saves the packets
 * of a placement. Such a _slot_ is young for only a few seconds, so other jobs still get their turn.
 */
import { registerFinish, registerJob, registerStart } from '../jobs/job-registry.ts';
import { REUSABLE_MS } from '../placement/complete-selection.ts';
import { createEvaluationContext, evaluateNode } from '../placement/evaluate.ts';
import { declineOffers } from '../queue/offers.ts';
import type { Context, PlacedJob, Slot } from '../state/daemon-state.ts';
import type { PendingJob } from '../state/queue-state.ts';
import type { ControlRequest } from '../wire/control-request.ts';

/** Returns the slot of a provisional placement that a task is taking over, if it can be one. */
export function openSlot({ nowMs }: Context, placed: PlacedJob): Slot | undefined {
  const { label, placement } = placed.provisional!;
  const [prefix] = /^\d+_/.exec(label.detached!) ?? [];
  // Only its node can tell that a GPU is free again.
  if (!prefix || placement.gpus) return undefined;
  return placed.slot ?? { client: placed.client, prefix, placement, untilMs: nowMs + REUSABLE_MS };
}

/** Finishes a task and places the next one provisionally. Returns false, and does nothing, if there is none. */
export function tryRefillSlot(
  context: Context,
  client: number,
  { job, outcome = '', pid }: Extract<ControlRequest, { op: 'finished' }>,
): boolean {
  const { state, nowMs, effects } = context;
  const placed = state.jobs.get(job);
  const slot = placed?.client === client && !placed.provisional ? placed.slot : undefined;
  // Any other outcome casts doubt on the node, or leaves processes behind for a while.
  const hasExited = /^\d+$/.test(outcome);
  const next = slot && hasExited && nowMs < slot.untilMs && findNextTask(context, slot, placed!);
  if (!next) return false;

  if (pid !== undefined) registerStart(state.registry, job, pid, nowMs);
  registerFinish(state.registry, job, outcome, nowMs);
  state.clients.get(client)?.jobs.delete(job);

  const { jobs } = state.clients.get(slot.client)!;
  state.pendingJobs.delete(next.job);
  state.registry.unfinished.delete(next.job);
  jobs.delete(next.job);
  declineOffers(context, next);

  const { id, label, constraints } = next.request;
  const { placement } = slot;
  jobs.add(job);
  const provisional = { label: label!, constraints, placement };
  state.jobs.set(job, { ...placed!, client: slot.client, provisional });
  registerJob(
    state.registry,
    { job, node: placement.node, cpus: placed!.cpus, placedMs: nowMs },
    label,
  );
  effects.push({ type: 'reply', client: slot.client, reply: { op: 'placed', id, ...placement } });
  return true;
}

function findNextTask(
  { state, nowMs }: Context,
  { client, prefix }: Slot,
  { node }: PlacedJob,
): PendingJob | undefined {
  const next = state.pendingJobs
    .values()
    .find(
      ({ request }) => request.client === client && request.label?.detached?.startsWith(prefix),
    );
  const nodeIndex = state.roster.indexById.get(node);
  if (!next || nodeIndex === undefined) return undefined;
  const { exclusion } = evaluateNode(
    createEvaluationContext(state, next.request, nowMs),
    nodeIndex,
  );
  return exclusion === undefined ? next : undefined;
}
