/**
 * Builds the responses to placement requests: a job's placement, the best node, the ranked node
 * list, and refusals.
 */
import type { Context, DaemonState } from '../state/daemon-state.ts';
import { estimateRttMs } from '../state/round-trips.ts';
import { createNonce } from '../gossip/send.ts';
import { registerJob } from '../jobs/job-registry.ts';
import { assignLockId, grantLock } from './reservations.ts';
import { listForeignJobs } from '../load/foreign-jobs.ts';
import { countReservedCpus } from '../state/reservation-table.ts';
import { countGpus, getAccountId, isAccounted } from '../admission/accounts.ts';
import { hasGpus, listReportedGpus } from '../load/free-resources.ts';
import { getLender } from '../wire/resource-request.ts';
import type { Placement } from '../wire/control.ts';
import type { NodeStatus, NodeState } from '../wire/node-status.ts';
import { decodeVersion } from '../wire/packet.ts';
import { findCheapest, evaluateNodes } from './candidates.ts';
import {
  createEvaluationContext,
  describeExclusion,
  type EvaluationContext,
  evaluateNode,
  readReport,
} from './evaluate.ts';
import type { Evaluation, EvaluationRequest, PlacementRequest } from '../state/placement-state.ts';
import { explainIsolation, isDown } from './reachability.ts';
import { getMountSupport } from './restrictions.ts';

/**
 * Records that a client's job is placed on a node, and returns the placement to send to the client.
 *
 * @param queuedMs When the job entered the queue, if it was pending.
 * @param granted What the job's node has offered, if the request does not determine it.
 */
export function recordPlacement(
  context: Context,
  { client, constraints, label, isProvisional }: Omit<PlacementRequest, 'id'>,
  nodeIndex: number,
  job: number,
  queuedMs?: number,
  granted?: Pick<Placement, 'cpus' | 'gpus'>,
): Placement {
  const { state, nowMs: placedMs } = context;
  const { id: node, name, destination, nice } = state.roster.nodes[nodeIndex]!;
  state.clients.get(client)?.jobs.add(job);
  const allocation = assignLockId(state, job, constraints);
  const { lockId } = allocation;
  const gpuIndexes = granted?.gpus?.map(({ index }) => index);
  const entry = { job, node: name, cpus: constraints.cpus, gpuIndexes, placedMs };
  registerJob(state.registry, entry, label);

  const isLocal = nodeIndex === state.selfIndex;
  const isolation = isLocal ? explainIsolation(context, client, constraints) : undefined;
  const needsGpuList = !granted?.gpus && hasGpus(state, nodeIndex);
  const placement = {
    job,
    node: name,
    destination,
    isLocal,
    ...(isolation && { isolation }),
    ...(!isLocal && { rttMs: estimateRttMs(state.roundTrips, node, placedMs) }),
    ...(nice !== undefined && { nice }),
    ...(lockId !== undefined && { lock: grantLock(state, nodeIndex, lockId, constraints) }),
    ...(needsGpuList && { nodeGpus: listReportedGpus(state, nodeIndex) }),
    ...granted,
  };

  const gpus = countGpus(granted?.gpus);
  const hasAccount = lockId !== undefined || gpus > 0 || isAccounted({ constraints, label });
  state.jobs.set(job, {
    client,
    node,
    ...allocation,
    queuedMs,
    account: hasAccount ? getAccountId(label?.user ?? '', gpus) : undefined,
    held: gpus || constraints.cpus,
    provisional: isProvisional && label ? { label, constraints, placement } : undefined,
    lender: getLender(constraints),
    isStarted: false,
  });
  return placement;
}

/** Sends a `refused` response to the client and counts the refusal. */
export function refuse(
  { state, effects }: Context,
  { client, id }: Pick<PlacementRequest, 'client' | 'id'>,
  reason: string,
  details: { readonly isSubmitOnly?: true } = {},
): void {
  state.counters.refusals += 1;
  effects.push({ type: 'reply', client, reply: { op: 'refused', id, reason, ...details } });
}

/** Refuses a job for which no node is eligible. */
export function refuseWithoutNode(context: Context, request: PlacementRequest): void {
  const { state, nowMs } = context;
  const self = evaluateNode(createEvaluationContext(state, request, nowMs), state.selfIndex);
  const details = self.exclusion === 'submit-only' ? ({ isSubmitOnly: true } as const) : {};
  refuse(context, request, explainRefusal(context, request), details);
}

/** How many nodes a refusal lists. */
const LISTED_NODES_MAX = 8;

/** Returns an error message that lists why each node cannot run the job. */
export function explainRefusal({ state, nowMs }: Context, request: PlacementRequest): string {
  const nodes = listNodeStatuses(state, request, nowMs);
  const reasons = nodes.slice(0, LISTED_NODES_MAX).map(({ name, note }) => `${name}: ${note}`);
  const more = nodes.length > LISTED_NODES_MAX ? '; ...' : '';
  return `no node can run the command (${reasons.join('; ')}${more})`;
}

/**
 * How long `respondWithBestNode` adds a virtual load (see `VirtualLoad`) to the node that it names.
 * The original dsh specifies only "a small time".
 */
const VIRTUAL_LOAD_MS = 5000;
/**
 * The limit on the number of virtual loads (see `VirtualLoad`). With this many, all nodes already
 * look full, so further ones would change nothing.
 */
const VIRTUAL_LOADS_MAX = 4096;

/**
 * Responds with the best node, for a client that will not report its job's progress.
 *
 * As in the original dsh, the daemon then adds a temporary virtual load to that node, which stands
 * for the expected job. Only this daemon sees that load, so a client of the unauthenticated TCP
 * port cannot mislead other daemons.
 */
export function respondWithBestNode(context: Context, request: PlacementRequest): void {
  const { state, nowMs, random, effects } = context;
  const { client, id, constraints } = request;
  const evaluationContext = createEvaluationContext(state, { ...request, isClassic: true }, nowMs);
  const best = findCheapest(evaluateNodes(evaluationContext, random), random);
  if (!best) {
    refuse(context, request, explainRefusal(context, request));
    return;
  }
  state.counters.placements += 1;
  effects.push({
    type: 'reply',
    client,
    reply: { op: 'best', id, node: toNodeStatus(evaluationContext, best) },
  });

  if (state.virtualLoads.size >= VIRTUAL_LOADS_MAX) return;
  const { cpus, memoryBytes } = constraints;
  const node = state.roster.nodes[best.nodeIndex]!.id;
  const nonce = createNonce(random);
  state.virtualLoads.set(nonce, { node, cpus, memoryBytes, untilMs: nowMs + VIRTUAL_LOAD_MS });
}

/**
 * Returns the status of every node, best first. Nodes that are a last resort come after the other
 * eligible nodes, and excluded nodes come last.
 */
export function listNodeStatuses(
  state: DaemonState,
  request: EvaluationRequest,
  nowMs: number,
): NodeStatus[] {
  const evaluationContext = createEvaluationContext(state, request, nowMs);
  return state.roster.nodes
    .map((_, nodeIndex) => evaluateNode(evaluationContext, nodeIndex))
    .sort((a, b) => rank(a) - rank(b) || compareCosts(a, b))
    .map((evaluation) => toNodeStatus(evaluationContext, evaluation));
}

function rank({ exclusion, lastResort }: Evaluation): number {
  if (exclusion !== undefined) return 2;
  return lastResort === undefined ? 0 : 1;
}

function compareCosts(a: Evaluation, b: Evaluation): number {
  if (a.cost !== b.cost) return a.cost - b.cost;
  return a.node.name < b.node.name ? -1 : 1;
}

function toNodeStatus(evaluationContext: EvaluationContext, evaluation: Evaluation): NodeStatus {
  const { state, constraints, warmNodes } = evaluationContext;
  const { nodeIndex, node, cost, exclusion } = evaluation;
  const { name, load, loadavg, cpus, freeBytes, totalBytes, jobs, self } = node;
  const isEligible = exclusion === undefined;
  const version = decodeVersion(self ? state.version : state.table.versions[nodeIndex]!);
  const gpus = listReportedGpus(state, nodeIndex);
  const foreignJobs = listForeignJobs(state, nodeIndex);
  const mount = getMountSupport(state, nodeIndex);
  const report = self ? evaluationContext.local : readReport(state.table, nodeIndex);
  const { id, destination, hostname } = state.roster.nodes[nodeIndex]!;
  const route = state.routeOf?.(id);
  return {
    name,
    state: stateOf(evaluation),
    destination,
    ...(hostname !== undefined && { hostname }),
    load,
    loadavg,
    cpus,
    usedCpus: report.load * (1 - (report.idleShare ?? 0)),
    reservedCpus: self
      ? countReservedCpus(state.reservations)
      : state.table.reservedCpus[nodeIndex]!,
    freeBytes,
    totalBytes,
    jobs,
    loadWeight: node.loadWeight,
    memoryWeight: node.memoryWeight,
    ageSeconds: node.ageMs / 1000,
    ...(!isDown(evaluation) && { rttMs: node.rttMs }),
    ...(warmNodes && { isWarm: node.isWarm }),
    ...(mount !== 'unknown' && { mount }),
    cost: isEligible ? cost : null,
    ...(isEligible && state.policy.terms && { terms: state.policy.terms(node, constraints) }),
    self,
    ...(route && { route }),
    ...(version !== undefined && { version }),
    ...(gpus.length > 0 && { gpus }),
    ...(foreignJobs.length > 0 && { foreignJobs }),
    note: describeExclusion(evaluationContext, evaluation),
  };
}

function stateOf({ exclusion, lastResort }: Evaluation): NodeState {
  if (exclusion === 'never-seen') return 'unknown';
  if (exclusion === 'stale') return 'down';
  if (exclusion === 'unreachable') return 'unreachable';
  if (exclusion === 'submit-only' || exclusion === 'cannot-mount') return exclusion;
  if (lastResort === 'draining') return 'draining';
  return lastResort === undefined || lastResort === 'unresponsive' ? 'ok' : 'low-memory';
}
