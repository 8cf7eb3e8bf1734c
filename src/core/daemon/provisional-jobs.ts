/**
 * Hands a _provisional_ placement over to the client that runs the job. The job service waits for
 * resources on behalf of a detached job, so that a pending job needs no process of its own.
 */
import type { Context, PlacedJob } from '../state/daemon-state.ts';
import { findUserExclusion } from '../placement/evaluate.ts';
import type { PlacementRequest } from '../state/placement-state.ts';
import { toResourceRequest } from '../wire/resource-request.ts';
import { finishJob } from './client-jobs.ts';
import { openSlot } from './slots.ts';
import { registerJob } from '../jobs/job-registry.ts';

/**
 * Responds to a request with the provisional placement of the same detached job. Returns false if
 * there is none, or if the client cannot use it, in which case the placement is released.
 */
export function tryHandover(context: Context, request: PlacementRequest): boolean {
  const { state, nowMs, effects } = context;
  const { client, id, constraints, label } = request;
  const placed = findProvisionalJob(context, request);
  if (!placed?.provisional) return false;

  const { placement } = placed.provisional;
  const { job, node } = placement;
  const { jobs, unreachable } = state.clients.get(client)!;
  const isBackingOff = (unreachable.get(placed.node)?.untilMs ?? -Infinity) > nowMs;
  // A user with several job stores has each ID several times.
  const isOtherJob = getResourceKey(placed.provisional) !== getResourceKey(request);
  if (isBackingOff || isOtherJob || findUserExclusion(constraints, node)) {
    finishJob(context, placed.client, job, { outcome: 'not started' });
    return false;
  }

  state.clients.get(placed.client)?.jobs.delete(job);
  jobs.add(job);
  state.jobs.set(job, {
    ...placed,
    client,
    provisional: undefined,
    slot: openSlot(context, placed),
  });
  registerJob(state.registry, { job, node, cpus: placed.cpus, placedMs: nowMs }, label);
  effects.push({ type: 'reply', client, reply: { op: 'placed', id, ...placement } });
  return true;
}

function findProvisionalJob(
  { state }: Context,
  { label, isProvisional }: PlacementRequest,
): PlacedJob | undefined {
  if (isProvisional || label?.detached === undefined) return undefined;
  return [...state.jobs.values()].find(
    ({ provisional }) =>
      provisional?.label.user === label.user && provisional.label.detached === label.detached,
  );
}

/**
 * Returns a string that is equal for equal resource requests. It ignores the flags that apply only
 * to the wait, which the job's own client does not repeat.
 */
function getResourceKey({ constraints }: Pick<PlacementRequest, 'constraints'>): string {
  const { isExclusive: _, skipsCpuWait: __, ...resources } = toResourceRequest(constraints);
  return JSON.stringify(resources);
}
