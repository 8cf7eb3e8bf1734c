/** Handles the requests of local clients, which `../wire/control-request.ts` specifies. */
import { explainUnknownNode } from '../cluster/cluster.ts';
import { storePublishedJobs } from '../jobs/published-jobs.ts';
import { beginSelection } from '../placement/choose-node.ts';
import { listNodeStatuses, refuse, respondWithBestNode } from '../placement/responses.ts';
import { enqueueJob } from '../queue/pending-jobs.ts';
import type { Context } from '../state/daemon-state.ts';
import type { PlacementRequest } from '../state/placement-state.ts';
import { defaultConstraints, type JobConstraints } from '../wire/constraints.ts';
import type { ControlRequest } from '../wire/control-request.ts';
import type { ControlReply } from '../wire/control.ts';
import {
  checkJobLimit,
  finishJob,
  finishUnreachableJob,
  markJobConnection,
  markJobStarted,
  resumeJob,
  reuseJob,
} from './client-jobs.ts';
import { explainJob } from './explain-job.ts';
import { buildJobList } from './job-list.ts';
import { tryHandover } from './provisional-jobs.ts';
import { tryRefillSlot } from './slots.ts';

type RequestOf<Op extends ControlRequest['op']> = Extract<ControlRequest, { op: Op }>;

/** Applies a client's request to the daemon's state, and adds any response to the effects. */
export function handleControlRequest(
  context: Context,
  client: number,
  request: ControlRequest,
): void {
  const { state, nowMs, effects } = context;
  switch (request.op) {
    case 'place':
    case 'best':
    case 'resume':
      handlePlacementRequest(context, client, request);
      return;
    case 'nodes':
    case 'explain':
    case 'jobs':
    case 'counters':
      effects.push({ type: 'reply', client, reply: buildResponse(context, client, request) });
      return;
    case 'publish':
      storePublishedJobs(state.publishedJobs, client, request, nowMs);
      return;
    case 'about':
      // dshd handles this request outside the state machine, which does not know the daemon's
      // settings.
      return;
    case 'drain':
    case 'undrain':
      state.draining = request.op === 'drain';
      // Notify the peers immediately, as after a change in load.
      state.nextPushMs = nowMs;
      effects.push({ type: 'reply', client, reply: { op: 'done', id: request.id } });
      return;
    case 'started':
      markJobStarted(context, client, request.job, request.pid);
      return;
    case 'connection':
      markJobConnection(context, client, request);
      return;
    case 'finished':
      if (tryRefillSlot(context, client, request)) return;
      finishJob(context, client, request.job, request);
      return;
    case 'reused':
      reuseJob(context, client, request.job, request.label);
      return;
    case 'unreachable':
      finishUnreachableJob(context, client, request.job);
      return;
  }
}

function handlePlacementRequest(
  context: Context,
  client: number,
  request: RequestOf<'place' | 'best' | 'resume'>,
): void {
  const { state, nowMs } = context;
  if (request.op === 'place' || request.op === 'best') {
    state.lastRequestMs = nowMs;
    const nameReason = checkNodeNames(context, request.constraints);
    if (nameReason !== undefined) {
      refuse(context, { client, id: request.id }, nameReason);
      return;
    }
  }
  if (request.op === 'best') {
    respondWithBestNode(context, { ...request, client });
    return;
  }

  // Only a connected client can release a job.
  if (!state.clients.has(client)) return;
  const limitReason = checkJobLimit(context, client);
  if (limitReason !== undefined) {
    refuse(context, { client, id: request.id }, limitReason);
    return;
  }

  if (request.op === 'resume') resumeJob(context, client, request);
  else placeJob(context, { ...request, client });
}

/** Returns an error message if a job is restricted to a node that is not in the cluster. */
function checkNodeNames({ state }: Context, { only }: JobConstraints): string | undefined {
  const { indexByName } = state.roster;
  const unknownName = only.find((name) => !indexByName.has(name));
  if (unknownName === undefined) return undefined;
  return explainUnknownNode(unknownName, indexByName.keys());
}

function placeJob(context: Context, request: PlacementRequest): void {
  const isHandedOver = tryHandover(context, request);
  if (isHandedOver) return;
  if (request.constraints.wait) enqueueJob(context, request);
  else beginSelection(context, request);
}

function buildResponse(
  context: Context,
  client: number,
  request: RequestOf<'nodes' | 'explain' | 'jobs' | 'counters'>,
): ControlReply {
  const { state, nowMs } = context;
  const { id } = request;
  switch (request.op) {
    case 'nodes': {
      const { warmNodes, mount } = request;
      const constraints = { ...defaultConstraints, ...(mount && { mount }) };
      const nodes = listNodeStatuses(state, { client, constraints, warmNodes }, nowMs);
      return { op: 'nodes', id, nodes };
    }
    case 'explain':
      return explainJob(context, request);
    case 'jobs':
      return { op: 'jobs', id, jobs: buildJobList(state, nowMs) };
    case 'counters': {
      const counters = { ...state.counters, refused: { ...state.counters.refused } };
      return { op: 'counters', id, counters };
    }
  }
}
